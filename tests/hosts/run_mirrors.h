// One simulation of applications with two copies, from one seed.
#pragma once

#include <cstdint>

#include "tests/sim/run_seed.h"

namespace keelson::sim {

// Containers write to mirrored volumes, which users move and grow, while hosts lose their power and
// their links, and while the store fails or is restored. No acknowledged write may be lost, and in
// the end every service runs with a current copy.
SeedResult RunCopies(uint64_t seed);

}  // namespace keelson::sim
