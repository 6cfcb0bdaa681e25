// How a simulated agent reaches the members of the store: requests take time, and are lost where
// the way is cut or a process ends.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/keelson/internal/transport.h"
#include "tests/hosts/agent_loop.h"
#include "tests/sim/cluster.h"

namespace keelson::sim {

// The way of one machine to the members.
struct Way {
  int cuts = 0;
  uint64_t store = 0;  // another one each time that the store has begun anew
  mutable size_t received_bytes = 0;
  bool open() const { return cuts == 0; }
};

class MemberLink final : public client::internal::Transport {
 public:
  // Endpoints are "m1:1", "m2:1" and so on, by the members' names. `cluster` outlives it.
  MemberLink(SimCluster& cluster, std::shared_ptr<AgentLoop> loop, std::shared_ptr<const Way> way)
      : cluster_(cluster), loop_(std::move(loop)), way_(std::move(way)) {}

  void Unary(client::internal::CallStart start, std::string request,
             std::function<void(client::internal::CallEnd)> done) override;
  std::shared_ptr<client::internal::Stream> OpenStream(
      client::internal::CallStart start, client::internal::StreamEvents events) override;

 private:
  SimCluster& cluster_;
  const std::shared_ptr<AgentLoop> loop_;
  const std::shared_ptr<const Way> way_;
};

}  // namespace keelson::sim
