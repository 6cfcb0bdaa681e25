#include "tests/hosts/person.h"

#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/keelson/internal/core.h"
#include "cluster/control/apps/removal.h"
#include "cluster/control/deploy/deploy.h"
#include "cluster/control/deploy/releases.h"
#include "tests/hosts/member_link.h"

namespace keelson::sim {
namespace {

model::ServiceSpec SmallService(std::string image) {
  model::ServiceSpec spec{.image = std::move(image)};
  spec.restart = model::Restart{.mode = model::Restart::Mode::kAlways};
  spec.deploy.resources.reservations = {.cpus = 0.1, .memory = 100'000'000};
  return spec;
}

}  // namespace

control::Context UserContext(SimCluster& cluster, const client::Client& client) {
  return {.client = client,
          .now = [&cluster] { return 1'800'000'000'000 + cluster.world().now().nanos / 1'000'000; },
          .random = [&cluster] { return static_cast<uint32_t>(cluster.dice().Next()); },
          .agents = absl::UnimplementedError("the agents' API is not simulated")};
}

Person::Person(SimCluster& cluster, const Rules& rules, DataRules& data, std::string app, Kind kind)
    : cluster_(cluster),
      rules_(rules),
      data_(data),
      app_(std::move(app)),
      loop_(std::make_shared<AgentLoop>(cluster.world(), 0)),
      client_(std::make_shared<client::internal::Core>(
          client::ClientOptions{}, std::vector<std::string>{"m1:1", "m2:1", "m3:1"}, loop_,
          std::make_shared<MemberLink>(cluster, loop_, std::make_shared<Way>()))),
      context_(UserContext(cluster, client_)),
      kind_(kind) {}

void Person::ScheduleNext() {
  using std::chrono::milliseconds;
  const Duration pause = cluster_.dice().Between(milliseconds(500), milliseconds(15000));
  cluster_.world().After(pause, [this] {
    if (!stopped_) Next();
  });
}

const model::DesiredState* Person::Desired() const {
  const auto found = rules_.truth().apps().find(app_);
  if (found == rules_.truth().apps().end() || !found->second.desired) return nullptr;
  return &*found->second.desired;
}

template <typename Result>
void Person::Track(const std::string& what, client::Future<Result> request) {
  ++orders_;
  cluster_.Count("orders: " + what);
  std::move(request).Then([this, what](const absl::StatusOr<Result>& result) {
    cluster_.Count(result.ok() ? "orders stored: " + what
                               : "orders that failed, or of unknown outcome");
    ScheduleNext();
  });
}

void Person::Next() {
  Dice& dice = cluster_.dice();
  const model::DesiredState* const desired = Desired();
  if (desired == nullptr || dice.OneIn(2) || WaitsForRows()) return Up();
  if (dice.OneIn(3)) {
    return Track("down", control::RemoveApplication(context_, app_, control::VolumePolicy::kKeep));
  }
  if (desired->release > 1 && dice.OneIn(3)) {
    return Track("roll back", control::RollBack(context_, app_));
  }
  if (dice.OneIn(2)) {
    const auto replicas = static_cast<int64_t>(dice.Below(5));
    return Track("scale", control::Scale(context_, app_, {{"web", replicas}}));
  }
  if (desired->stopped) return Track("start", control::StartServices(context_, app_, {}));
  Track("stop", control::StopServices(context_, app_, {}));
}

bool Person::WaitsForRows() const {
  const auto found = rules_.truth().apps().find(app_);
  if (found == rules_.truth().apps().end() || !found->second.status) return false;
  return absl::c_any_of(found->second.status->waiting, [](const model::Waiting& one) {
    return absl::StrContains(one.reason, "_rows");
  });
}

void Person::Up() {
  control::DeployRequest request{.package = {.application = RandomSpec()}};
  if (kind_ == Kind::kStateful && cluster_.dice().OneIn(WaitsForRows() ? 1 : 5)) {
    request.new_volumes = {app_.str() + "_rows"};
    data_.NoteRequestForNew(request.new_volumes[0]);
  }
  Track("up", control::Deploy(context_, std::move(request)));
}

void Person::AddStatefulServices(model::ApplicationSpec& spec) {
  Dice& dice = cluster_.dice();
  const std::string rows = app_.str() + "_rows";
  model::ServiceSpec db = SmallService(absl::StrCat("good:", 1 + dice.Below(2)));
  db.mounts = {{.source = rows, .target = "/rows"}};
  spec.volumes[rows] = {};
  spec.services[dice.OneIn(4) ? "renamed" : "db"] = db;
  model::ServiceSpec queue = SmallService(absl::StrCat("stateful:", 1 + dice.Below(2)));
  // An agent would probe a TCP port.
  if (dice.OneIn(3))
    queue.ports = {{.target = 53, .published = model::PublishedPort{53}, .protocol = "udp"}};
  spec.services["queue"] = queue;
}

model::ApplicationSpec Person::RandomSpec() {
  Dice& dice = cluster_.dice();
  model::ApplicationSpec spec{.name = app_};
  model::ServiceSpec web =
      SmallService(dice.OneIn(6) ? "broken:1" : absl::StrCat("good:", 1 + dice.Below(3)));
  web.deploy.replicas = static_cast<int64_t>(1 + dice.Below(4));
  if (kind_ == Kind::kTogether) {
    const std::string lan = app_.str() + "_lan";
    spec.networks[lan].ipam.config = {{.subnet = "172.31.5.0/24"}};
    web.networks[lan] = {};
    spec.services["other"] = SmallService("good:1");
  } else {
    if (dice.OneIn(3)) {
      model::ServiceSpec every = SmallService("good:1");
      every.deploy.mode = model::DeploySpec::Mode::kGlobal;
      spec.services["every"] = every;
    }
    model::ServiceSpec one = SmallService(absl::StrCat("good:", 1 + dice.Below(2)));
    one.exclusive = true;
    spec.services["one"] = one;
  }
  if (kind_ == Kind::kStateful) AddStatefulServices(spec);
  spec.services["web"] = web;
  // A service needs a network to get an address. In the application blog, `web` and `renamed` start
  // their search for a free address at the same number.
  spec.networks[spec.name.str() + "_default"] = {};
  for (auto& [name, service] : spec.services) {
    if (!service->networks.empty()) continue;
    model::ServiceSpec attached = *service;
    attached.networks[spec.name.str() + "_default"] = {};
    service = std::move(attached);
  }
  return spec;
}

// A person never pauses a rollout, so resuming it changes nothing but the attempt.
void Person::Confirm() {
  if (Desired() == nullptr) return;
  control::ResumeRollout(context_, app_).Then([this](const absl::StatusOr<control::Rollout>& done) {
    if (!done.ok()) Confirm();
  });
}

}  // namespace keelson::sim
