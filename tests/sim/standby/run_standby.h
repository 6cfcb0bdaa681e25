// One simulation of two clusters, of which `kvctl follow` keeps one as the standby of the other.
#pragma once

#include <cstdint>

#include "tests/sim/run_seed.h"

namespace keelson::sim {

// What a campaign of CI's size must have met.
inline constexpr const char* kMustHappenWithStandby[] = {
    "switches",
    "switches completed by a second command",
    "switches that undid themselves",
    "aborts",
    "forced switches that lost writes",
    "copies after a compaction",
    "compactions at a deletion",
    "locks acquired",
    "snapshots installed",
    "ZooKeeper sessions resumed",
};

// A broken rule ends the process with the seed.
SeedResult RunStandbySeed(uint64_t seed);

}  // namespace keelson::sim
