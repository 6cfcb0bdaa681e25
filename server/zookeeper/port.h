// The ZooKeeper port of one member. kvd and the simulator both run it.
#pragma once

#include <cstddef>
#include <memory>

#include "server/call/session.h"
#include "server/zookeeper/options.h"

namespace keelson::server {
class Node;
}

namespace keelson::server::zookeeper {

// Loop thread only.
class Port {
 public:
  // `node` outlives the port, and the port outlives its sessions.
  Port(Node& node, Options options);
  ~Port();

  SessionFactory sessions();

  const Stats& stats() const;
  size_t connections() const;
  size_t watches() const;
  // Keys of other protocols have the tree's prefix, so no session can be opened.
  bool is_prefix_in_use() const;

 private:
  struct Parts;

  // Switches between ordinary and read-only sessions.
  void CheckQuorum();

  const std::unique_ptr<Parts> parts_;
};

}  // namespace keelson::server::zookeeper
