// Stands in for rsync between simulated hosts.
#pragma once

#include <memory>
#include <vector>

#include "tests/hosts/sim_host.h"

namespace keelson::sim {

// Lets the agents that start from now on move volumes. Both outlive the world's events.
void AddTransfers(SimCluster& cluster, const std::vector<std::unique_ptr<SimHost>>& hosts);

}  // namespace keelson::sim
