// What all connections of the ZooKeeper port share.
#pragma once

#include <cstdint>

#include "server/node/node.h"
#include "server/zookeeper/clients.h"
#include "server/zookeeper/dispatcher.h"
#include "server/zookeeper/options.h"
#include "server/zookeeper/slow_metrics.h"

namespace keelson::server::zookeeper {

// Loop thread only.
struct Context {
  Node& node;
  const Options options;
  const Instant started = node.loop().Now();
  Dispatcher dispatcher = {};
  Stats stats = {};
  Clients clients = {};
  SlowMetricsReader slow_metrics{node, options};
  // The member has had no leader for two election timeouts. All open sessions are read-only ones.
  bool read_only = false;

  bool can_serve() const {
    return !node.OutOfService() && !node.configuration().IsLearner(node.identity().member) &&
           node.facts().follow().is_primary();
  }
};

}  // namespace keelson::server::zookeeper
