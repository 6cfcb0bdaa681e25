// keelson_hosts_sim: stores, hosts, engines, agents and people in one process, each from one seed.
#include "tests/hosts/run_hosts.h"
#include "tests/sim/campaign.h"

int main(int argc, char** argv) {
  using keelson::sim::kHostsMustMeet;
  return keelson::sim::RunCampaign(
      argc, argv,
      {.name = "keelson_hosts_sim",
       .run = keelson::sim::RunHosts,
       .must_happen = {std::begin(kHostsMustMeet), std::end(kHostsMustMeet)},
       .seeds = 1000});
}
