#include "tests/mirror/mirrored_cluster.h"

#include "absl/strings/str_cat.h"
#include "client/keelson/internal/core.h"

namespace keelson::sim {
namespace {

SimMirrors::Hosts MakeHosts(SimCluster& cluster, Rules& rules, int count) {
  SimMirrors::Hosts hosts;
  for (int number = 1; number <= count; ++number)
    hosts.push_back(std::make_unique<SimHost>(cluster, rules, number));
  return hosts;
}

}  // namespace

MirroredCluster::MirroredCluster(uint64_t seed, int host_count, size_t members)
    : cluster(seed, members, SimCluster::Stores::kCalm),
      rules(cluster),
      hosts(MakeHosts(cluster, rules, host_count)),
      mirrors(cluster, rules, hosts),
      loop(std::make_shared<AgentLoop>(cluster.world(), 0)),
      user(std::make_shared<client::internal::Core>(
          client::ClientOptions{}, std::vector<std::string>{"m1:1", "m2:1", "m3:1"}, loop,
          std::make_shared<MemberLink>(cluster, loop, std::make_shared<Way>()))),
      context{.client = user,
              .now = [this] { return 1'800'000'000'000 + cluster.world().now().nanos / 1'000'000; },
              .random = [this] { return static_cast<uint32_t>(cluster.dice().Next()); },
              .agents = absl::UnimplementedError("the agents' API is not simulated")} {
  cluster.truth().LetValuesRepeat();
  cluster.on_applied_too = [this](SimMember&, std::span<const storage::Change> changes) {
    rules.OnApplied(changes);
  };
  for (const auto& host : hosts) host->StartAgent();
}

control::DeployRequest MirroredCluster::Request(const std::string& app, int version) {
  model::ServiceSpec db{.image = absl::StrCat("good:", version)};
  db.restart = model::Restart{.mode = model::Restart::Mode::kAlways};
  model::ServiceSpec queue = db;
  queue.image = absl::StrCat("stateful:", version);
  db.mounts = {{.source = app + "_rows", .target = "/rows"}};
  model::ApplicationSpec spec{.name = model::AppId(app)};
  spec.volumes[app + "_rows"] = {};
  spec.services["db"] = db;
  spec.services["queue"] = queue;
  return {.package = {.application = spec, .copies = 2}};
}

}  // namespace keelson::sim
