// One simulated member that several runs of a fuzz target share, because its start takes long.
#pragma once

#include <memory>

#include "tests/node/node_cluster.h"

namespace keelson::testing {

inline NodeCluster& FuzzedMember() {
  constexpr int kRunsPerMember = 300;
  static auto& cluster = *new std::unique_ptr<NodeCluster>();
  static int runs = 0;
  if (runs++ % kRunsPerMember == 0) {
    cluster.reset();
    cluster = std::make_unique<NodeCluster>(1);
    cluster->WaitForLeader();
    cluster->RunFor(std::chrono::seconds(2));  // The member announces its entry version.
  }
  return *cluster;
}

}  // namespace keelson::testing
