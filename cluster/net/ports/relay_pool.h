// The threads that carry published TCP connections.
#pragma once

#include <atomic>
#include <memory>
#include <set>
#include <vector>

#include "cluster/net/ports/relay.h"

namespace keelson::net {

class RelayPool {
 public:
  // 0 threads: one a core.
  explicit RelayPool(int threads);
  // Ends all connections.
  ~RelayPool();

  // Gives the connection to the thread with the fewest. Call it on one thread only.
  void Carry(RelayOrder order);

  // Resets the connections to these containers.
  void Reset(const std::set<Ipv4>& containers);

  // Connections under way.
  int open() const;

 private:
  class Worker;
  std::vector<std::unique_ptr<Worker>> workers_;
};

}  // namespace keelson::net
