// Many seeds in some processes: the command line of a simulator, and the sum of what it has met.
#pragma once

#include <cstdint>
#include <vector>

#include "tests/sim/run_seed.h"

namespace keelson::sim {

// A counter of seeds that were excused from a check.
struct Exemption {
  const char* counter;
  uint64_t per_thousand_seeds;  // at most; a campaign may have two more, whatever its size
};

struct Campaign {
  const char* name;
  SeedResult (*run)(uint64_t seed);
  std::vector<const char*> must_happen;  // in a campaign of CI's size
  uint64_t seeds;                        // of CI
  std::vector<Exemption> exemptions = {};
};

// main() of a simulator. Returns its exit code.
int RunCampaign(int argc, char** argv, const Campaign& campaign);

}  // namespace keelson::sim
