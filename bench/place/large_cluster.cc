#include "bench/place/large_cluster.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cluster/model/codec.h"
#include "cluster/model/keys.h"
#include "cluster/model/spec_hash.h"

namespace keelson::bench {
namespace {

constexpr int kServices = 4;
constexpr int kReplicas = 5;
constexpr int kZones = 5;

// What a service of any project has: about as much as the scheduler has to read past.
std::string Spec(int app, int service) {
  std::string environment;
  for (int i = 0; i < 12; ++i) {
    absl::StrAppend(&environment, i > 0 ? "," : "", "\"SETTING_", i, "\":\"value ", app, "\"");
  }
  constexpr const char* kPlaces[] = {"", R"("node.labels.zone == z1")",
                                     R"("node.labels.zone != z2")", ""};
  constexpr const char* kReserved[] = {R"("cpus":0.5,"memory":1073741824)", R"("memory":536870912)",
                                       "", ""};
  return absl::StrFormat(
      R"({"image":"shop/%d:1","environment":{%s},"ports":[{"target":80,"published":%d}],)"
      R"("networks":{"default":{}},"deploy":{"replicas":%d,"placement":{"constraints":[%s]},)"
      R"("resources":{"reservations":{%s}}}})",
      service, environment, 1024 + app, kReplicas, kPlaces[service], kReserved[service]);
}

}  // namespace

LargeCluster::LargeCluster(int hosts, int containers) : apps(containers / kServices / kReplicas) {
  for (int host = 0; host < hosts; ++host) AddHost(host);
  for (int app = 0; app < apps; ++app) AddApp(app, hosts);
}

std::string LargeCluster::HostName(int host) { return absl::StrFormat("host-%05d", host); }
model::AppId LargeCluster::AppName(int app) {
  return model::AppId(absl::StrFormat("shop-%05d", app));
}

model::ApplicationSpec LargeCluster::ApplicationOf(int app) {
  model::ApplicationSpec application;
  for (int service = 0; service < kServices; ++service) {
    application.services[absl::StrCat("service-", service)] =
        *model::DecodeText<model::Shared<model::ServiceSpec>>(Spec(app, service));
  }
  return application;
}

void LargeCluster::AddHost(int host) {
  const std::string name = HostName(host);
  const model::HostInfo info{.address = "10.0.0.1",
                             .subnet = host,
                             .cpus = 16,
                             .memory = int64_t{64} << 30,
                             .engine = model::EngineFacts{"20.10", "linux", "x86_64"}};
  Put(model::InfoKey(name), model::ToJson(info));
  Put(model::LiveKey(name), "{}");
  Put(model::SettingsKey(name),
      model::ToJson(model::HostSettings{.labels = {{"zone", absl::StrCat("z", host % kZones)}}}));
}

void LargeCluster::AddApp(int app, int hosts) {
  const model::AppId name = AppName(app);
  const model::Release release{.number = 1, .application = ApplicationOf(app)};
  Put(model::ReleaseKey(name, 1), model::ToJson(release));
  Put(model::DesiredStateKey(name), model::ToJson(model::DesiredState{.release = 1}));
  Put(model::RolloutStatusKey(name),
      model::ToJson(model::RolloutStatus{
          .step = model::RolloutStatus::Step::kReady, .release = 1, .good = 1, .since = 1}));
  int count = app * kServices * kReplicas;
  for (const auto& [service, spec] : release.application.services) {
    for (int number = 1; number <= kReplicas; ++number, ++count) {
      // All are in zone 1, where any of them may be; each fifth host takes five times as many.
      const int host = service == "service-1" ? count * kZones % hosts + 1 : count * 7 % hosts;
      const bool shunned = service == "service-2" && host % kZones == 2;
      const model::SlotId slot{{name, service}, number};
      const std::string home = HostName(shunned ? host - 1 : host);
      const model::TaskId task{home, model::AllocationId::New(slot, home, 1)};
      const model::Allocation allocation{
          .slot = slot,
          .release = 1,
          .document_hash = DocumentHash(spec, release.application),
          .container_hash = ContainerHash(*spec, release.application),
          .since = 1,
          .reason = "the best of 4711 that fit",
          .spec = spec};
      const model::TaskStatus status{.slot = slot,
                                     .phase = model::Phase::kRunning,
                                     .running = true,
                                     .health = model::Health::kReady,
                                     .memory = 100 << 20,
                                     .cpus = 0.1};
      Put(model::AllocationKey(task), model::ToJson(allocation));
      Put(model::EndpointKey(task), "{}");
      Put(model::TaskStatusKey(task), model::ToJson(status));
    }
  }
}

}  // namespace keelson::bench
