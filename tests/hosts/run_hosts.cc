#include "tests/hosts/run_hosts.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/keelson/internal/random_id.h"
#include "cluster/agent/network/net_state.h"
#include "tests/hosts/host_faults.h"
#include "tests/hosts/lasting_fault.h"
#include "tests/hosts/one_at_most.h"
#include "tests/hosts/person.h"
#include "tests/hosts/problem_rules.h"
#include "tests/hosts/quiet.h"
#include "tests/hosts/rules.h"
#include "tests/hosts/run_data.h"
#include "tests/hosts/run_mirrors.h"
#include "tests/hosts/run_moves.h"
#include "tests/hosts/sim_host.h"

namespace keelson::sim {
namespace {

constexpr int kHosts = 4;
constexpr std::chrono::seconds kLeastTrouble{25};
constexpr std::chrono::seconds kMostTrouble{75};
constexpr std::chrono::seconds kTimeout{240};

void AwaitQuiet(World& world, const Quiet& quiet, const Rules& rules, ProblemRules& problems) {
  world.RunUntil(world.now() + kTimeout, [&quiet] { return quiet.Trouble().empty(); });
  if (const std::string trouble = quiet.Trouble(); !trouble.empty()) rules.Broken(trouble);
  problems.AwaitHealed();
}

// A host that follows only its own networks must set them up as if it followed everything.
void CheckNarrowView(SimCluster& cluster, const Rules& rules, const SimHost& host) {
  const agent::ViewCache& cache = host.agent()->cache();
  const auto agrees = [&] {
    return cache.is_narrow() && cache.is_complete() &&
           agent::NetworkStateOf(cache.view(), host.name(), {}) ==
               agent::NetworkStateOf(rules.truth(), host.name(), {});
  };
  cluster.world().RunUntil(cluster.world().now() + kTimeout, agrees);
  if (!cache.is_narrow()) rules.Broken(host.name() + " still follows all containers");
  if (!agrees())
    rules.Broken("the narrow view of " + host.name() + " yields another network than the store");
  if (cache.view().tasks().size() < rules.truth().tasks().size())
    cluster.Count("views without other networks");
  if (cache.view().tasks().size() > cache.view().TasksOn(host.name()).size())
    cluster.Count("views with indexed tasks");
}

SeedResult RunApplications(uint64_t seed) {
  SimCluster cluster(seed, 3, SimCluster::Stores::kCalm);
  cluster.truth().LetValuesRepeat();
  Rules rules(cluster);
  cluster.on_applied_too = [&rules](SimMember&, std::span<const storage::Change> changes) {
    rules.OnApplied(changes);
  };
  // Where each host can have one application they get into each other's way.
  constexpr Person::Kind kKinds[] = {Person::Kind::kTogether, Person::Kind::kPlain,
                                     Person::Kind::kStateful, Person::Kind::kStateful};
  const Person::Kind kind = kKinds[cluster.dice().Below(std::size(kKinds))];
  const bool together = kind == Person::Kind::kTogether;
  HostFaults::Hosts hosts;
  for (int i = 1; i <= (together ? 2 : kHosts); ++i) {
    hosts.push_back(std::make_unique<SimHost>(cluster, rules, i));
    hosts.back()->keeps_index = seed % 4 == 1;
    hosts.back()->is_manager = i <= 2 || !hosts.back()->keeps_index;
    hosts.back()->StartAgent();
  }
  OneAtMost one_at_most(cluster, rules, hosts);
  ProblemRules problems(cluster, rules, hosts);
  OldBackup backup(cluster, rules, hosts);
  DataRules data(cluster, rules, hosts, backup);
  std::vector<std::unique_ptr<Person>> people;
  std::vector<std::string> apps = {"shop", "blog"};
  if (together) apps.push_back("wiki");
  for (const std::string& app : apps) {
    people.push_back(std::make_unique<Person>(cluster, rules, data, app, kind));
    people.back()->Start();
  }
  HostFaults faults(cluster, hosts, backup);
  faults.Start();
  World& world = cluster.world();
  const Instant begin = world.now();
  world.RunUntil(begin + cluster.dice().Between(kLeastTrouble, kMostTrouble));
  for (auto& person : people) person->Stop();
  faults.HealEverything();
  if (backup.began()) {
    world.RunUntil(world.now() + kTimeout, [&backup] { return !backup.is_under_way(); });
    // Hosts tell what they run, and nothing ends until somebody wants something.
    world.RunUntil(world.now() + std::chrono::seconds(50));
    for (auto& person : people) person->Confirm();
  }
  const Quiet quiet(rules, hosts);
  // Ways may still be cut, and orders on their way.
  world.RunUntil(world.now() + std::chrono::seconds(35));
  AwaitQuiet(world, quiet, rules, problems);
  LastingFault lasting(cluster, rules, hosts);
  if (!together && cluster.dice().OneIn(2)) {
    lasting.Run(problems);
    AwaitQuiet(world, quiet, rules, problems);
  }
  for (const auto& host : hosts) {
    if (!host->is_manager) CheckNarrowView(cluster, rules, *host);
    if (host->disk().failed_writes() > 0) cluster.Count("hosts whose full disk refused a write");
  }
  SeedResult result;
  result.trace = world.trace();
  result.faults = faults.faults();
  for (const auto& person : people) result.operations += person->orders();
  result.simulated_seconds = static_cast<double>((world.now() - begin).count()) / 1e9;
  result.counters = cluster.counters();
  return result;
}

}  // namespace

SeedResult RunHosts(uint64_t seed) {
  SetSeedForReports(seed, "./dev sim --hosts");
  client::internal::UseRandomSource(
      [dice = std::make_shared<Dice>(~seed)] { return dice->Next(); });
  // Three ranges have one kind each, for its campaigns. All other seeds take turns.
  const uint64_t million = seed / 1'000'000;
  if (million == 1) return RunCopies(seed);
  if (million == 2) return RunMoves(seed);
  if (million == 3 || seed % 11 == 10) return RunData(seed);
  if (seed % 8 == 3) return RunCopies(seed);
  if (seed % 8 == 7) return RunMoves(seed);
  return RunApplications(seed);
}

}  // namespace keelson::sim
