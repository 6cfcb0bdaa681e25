// The problems that remain after a restore of the store or of its quorum.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/status/problem.h"

namespace keelson::status {

// REQUIRES: `out` has the problems of hosts and volumes.
void AddUnfinishedRestore(const model::ClusterView& view, Problems& out);

// Both arguments are peer URLs. A cluster that was set up by hand lists no machines.
Problems UnlistedMembersOf(const std::vector<std::string>& members,
                           const std::set<std::string>& machines);

}  // namespace keelson::status
