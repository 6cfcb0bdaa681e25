// Checks the times and the authors of revisions.
#pragma once

#include "tests/sim/cluster.h"

namespace keelson::sim {

// Reports a violation if two members differ in a stamp, or if the time goes back.
// REQUIRES: all members are up and have applied the same entries.
void CheckStamps(SimCluster& cluster);

}  // namespace keelson::sim
