// keelson_sim: whole clusters in one process, each from one seed.
#include "tests/sim/campaign.h"
#include "tests/sim/rare_events.h"
#include "tests/sim/run_seed.h"

int main(int argc, char** argv) {
  using keelson::sim::kMustHappen;
  return keelson::sim::RunCampaign(argc, argv,
                                   {.name = "keelson_sim",
                                    .run = keelson::sim::RunSeed,
                                    .must_happen = {std::begin(kMustHappen), std::end(kMustHappen)},
                                    .seeds = 1000,
                                    .exemptions = {{"clusters that need a restore", 1},
                                                   {"cores slowed by injected stalls", 60},
                                                   {"cores slow for another reason", 10}}});
}
