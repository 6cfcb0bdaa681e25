// keelson_sim: whole clusters in one process, each from one seed.
#include <string_view>

#include "tests/sim/campaign.h"
#include "tests/sim/rare_events.h"
#include "tests/sim/run_seed.h"
#include "tests/sim/standby/run_standby.h"

int main(int argc, char** argv) {
  using keelson::sim::kMustHappen;
  using keelson::sim::kMustHappenWithStandby;
  if (argc > 1 && std::string_view(argv[1]) == "--standby") {
    return keelson::sim::RunCampaign(
        argc - 1, argv + 1,
        {.name = "keelson_sim --standby",
         .run = keelson::sim::RunStandbySeed,
         .must_happen = {std::begin(kMustHappenWithStandby), std::end(kMustHappenWithStandby)},
         .seeds = 200});
  }
  return keelson::sim::RunCampaign(argc, argv,
                                   {.name = "keelson_sim",
                                    .run = keelson::sim::RunSeed,
                                    .must_happen = {std::begin(kMustHappen), std::end(kMustHappen)},
                                    .seeds = 1000,
                                    .exemptions = {{"clusters that need a restore", 1},
                                                   {"cores slowed by injected stalls", 60},
                                                   {"cores slow for another reason", 10}}});
}
