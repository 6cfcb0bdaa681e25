// One seed in which volumes are moved, mirrored, backed up, restored, deleted and undeleted.
#pragma once

#include "tests/sim/run_seed.h"

namespace keelson::sim {

SeedResult RunData(uint64_t seed);

}  // namespace keelson::sim
