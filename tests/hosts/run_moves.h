// A seed in which volumes move all the time, under all faults of host_faults.h.
#pragma once

#include "tests/hosts/run_hosts.h"

namespace keelson::sim {

SeedResult RunMoves(uint64_t seed);

}  // namespace keelson::sim
