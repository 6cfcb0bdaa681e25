// Sends the desired network state to this host's network process, `kvagent net`.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "cluster/agent/background.h"
#include "cluster/drivers/engine/workers.h"
#include "cluster/model/port_claim.h"
#include "cluster/net/network_state.h"

namespace keelson::agent {

struct NetworkPlan {
  net::NetworkState state;           // Without its hosts.
  model::Shared<std::string> hosts;  // As JSON.

  std::string Line() const { return net::ToJson(state, *hosts) + "\n"; }
  friend bool operator==(const NetworkPlan&, const NetworkPlan&) = default;
};

// Loop thread only, except for HasApplied. It lives as long as the loop runs anything.
class NetLink {
 public:
  // `applied` receives each response, and a problem if the process does not respond. The link
  // repeats the state from time to time to get a current response. `workers` outlives it.
  NetLink(client::EventLoop loop, engine::Workers& workers, std::string socket,
          std::function<void(const net::NetworkReport& report)> applied);

  // Sets the whole state, as derived from the store at `store_revision`. The link numbers the
  // states itself, and skips those that are replaced before they could be sent.
  void Update(NetworkPlan plan, int64_t store_revision);

  // Whether the network process has applied the store's state at that revision. Any thread.
  bool HasApplied(int64_t store_revision) const {
    return applied_store_revision_ >= store_revision;
  }

  // The link's own numbers of the newest state, and of the one in the last response.
  int64_t desired_number() const { return desired_.state.revision; }
  int64_t applied_number() const { return applied_number_; }

  // The published ports that the network process has opened, according to its last response.
  const std::set<model::ClusterPort>& open_ports() const { return open_ports_; }

  // Whether the network process has applied a state that encrypts, and no other one since.
  bool encrypts() const { return encrypts_; }
  const std::optional<std::string>& tunnel_problem() const { return tunnel_problem_; }

 private:
  client::Future<net::NetworkReport> Exchange(std::string line);
  Background SendUntilApplied();
  Background RepeatForever();

  const client::EventLoop loop_;
  engine::Workers& workers_;
  const std::string socket_;
  const std::function<void(const net::NetworkReport& report)> applied_;
  NetworkPlan desired_;
  int64_t applied_number_ = 0;
  int64_t store_revision_ = 0;  // the newest that yields desired_
  std::atomic<int64_t> applied_store_revision_ = 0;
  std::set<model::ClusterPort> open_ports_;
  bool encrypts_ = false;
  std::optional<std::string> tunnel_problem_;
  bool sending_ = false;
  client::EventLoop::Instant last_response_;
  client::EventLoop::Instant repeat_at_;
  Scope scope_;
};

}  // namespace keelson::agent
