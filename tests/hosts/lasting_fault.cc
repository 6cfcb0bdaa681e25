#include "tests/hosts/lasting_fault.h"

#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/keelson/internal/core.h"
#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/deploy/deploy.h"
#include "cluster/model/host_health.h"
#include "cluster/model/task_health.h"
#include "tests/hosts/person.h"

namespace keelson::sim {
namespace {

constexpr char kFront[] = "front";    // replicas, and an exclusive container
constexpr char kLedger[] = "ledger";  // a database
constexpr size_t kFrontTasks = 5;
constexpr const char* kFaultNames[] = {"engine stopped", "engine stopped with live-restore",
                                       "disk full",      "host isolated",
                                       "one link cut",   "all links cut"};

model::ServiceSpec NetworkedService() {
  model::ServiceSpec spec{.image = "good:1"};
  spec.restart = model::Restart{.mode = model::Restart::Mode::kAlways};
  spec.networks["default"] = {};
  return spec;
}

}  // namespace

LastingFault::LastingFault(SimCluster& cluster, const Rules& rules, HostFaults::Hosts& hosts)
    : cluster_(cluster),
      rules_(rules),
      hosts_(hosts),
      loop_(std::make_shared<AgentLoop>(cluster.world(), 0)),
      client_(std::make_shared<client::internal::Core>(
          client::ClientOptions{}, std::vector<std::string>{"m1:1", "m2:1", "m3:1"}, loop_,
          std::make_shared<MemberLink>(cluster, loop_, std::make_shared<Way>()))),
      context_(UserContext(cluster, client_)) {}

template <typename Result>
void LastingFault::Finish(client::Future<Result> request) {
  World& world = cluster_.world();
  world.RunUntil(world.now() + std::chrono::seconds(60), [&request] { return request.IsReady(); });
  const absl::Status status = request.Get(absl::ZeroDuration()).status();
  if (!status.ok()) rules_.Broken(absl::StrCat("a calm cluster refuses: ", status.message()));
}

void LastingFault::Deploy() {
  model::ApplicationSpec front{.name = model::AppId(kFront)};
  front.networks["default"] = {};
  model::ApplicationSpec ledger = front;
  model::ServiceSpec web = NetworkedService();
  web.deploy.replicas = static_cast<int64_t>(kFrontTasks) - 1;
  model::ServiceSpec one = NetworkedService();
  one.exclusive = true;
  front.services = {{"web", web}, {"one", one}};
  Finish(control::Deploy(context_, {.package = {.application = front}}));

  model::ServiceSpec db = NetworkedService();
  db.mounts = {{.source = "ledger_rows", .target = "/rows"}};
  ledger.name = model::AppId(kLedger);
  ledger.volumes["ledger_rows"] = {};
  ledger.services = {{"db", db}};
  // The first generation uses the request up, so DataRules allows no further one.
  control::DeployRequest request{.package = {.application = ledger}};
  request.new_volumes = {"ledger_rows"};
  Finish(control::Deploy(context_, std::move(request)));
}

void LastingFault::Run(const ProblemRules& problems) {
  World& world = cluster_.world();
  Dice& dice = cluster_.dice();
  Deploy();
  world.RunUntil(world.now() + std::chrono::seconds(15));
  if (Serving() != kFrontTasks) rules_.Broken("a calm cluster does not start an application");
  const std::set<model::TaskId> before = Allocations();
  const auto& tasks = rules_.truth().tasks_by_app();
  const std::set<model::TaskId>& candidates =
      tasks.at(model::AppId(dice.OneIn(2) ? kFront : kLedger));
  victim_ = &HostNamed(
      std::next(candidates.begin(), static_cast<int>(dice.Below(candidates.size())))->host);
  partner_ = hosts_[hosts_[0].get() == victim_ ? 1 : 0].get();
  kind_ = static_cast<Kind>(dice.Below(std::size(kFaultNames)));
  const char* const name = kFaultNames[static_cast<size_t>(kind_)];
  cluster_.Count(absl::StrCat("lasting fault: ", name));
  SetFault(true);
  if (kind_ == Kind::kEngineStops && dice.OneIn(3)) {
    // The next agent has never seen its engine.
    victim_->LosePower();
    victim_->Boot();
  }
  world.RunUntil(world.now() + std::chrono::seconds(55));
  CheckReadiness();
  if (model::ProblemsOf(rules_.truth(), victim_->name()).empty()) {
    rules_.Broken(absl::StrCat(victim_->name(), " reports no problem after: ", name));
  }
  CheckMoves(before);
  CheckNewWork();
  // After this time, a service that waits for the victim has been down for more than a minute.
  world.RunUntil(world.now() + std::chrono::seconds(2));
  problems.CheckCalm();
  SetFault(false);
}

void LastingFault::SetFault(bool on) {
  if (kind_ == Kind::kDiskFull) return victim_->SetDiskFull(on);
  if (kind_ == Kind::kEngineStops || kind_ == Kind::kLiveRestore) {
    if (!on) return victim_->StartEngine();
    return victim_->StopEngine(kind_ == Kind::kLiveRestore ? SimHost::LiveRestore::kYes
                                                           : SimHost::LiveRestore::kNo);
  }
  for (const auto& one : hosts_) {
    for (const auto& other : hosts_) {
      if (IsCut(*one, *other)) one->SetOverlayCut(other->name(), on);
    }
  }
}

bool LastingFault::IsCut(const SimHost& one, const SimHost& other) const {
  if (&one == &other) return false;
  const auto has = [&](const SimHost* host) { return &one == host || &other == host; };
  if (kind_ == Kind::kIsolation) return has(victim_);
  return kind_ == Kind::kAllLinks || (kind_ == Kind::kOneLink && has(victim_) && has(partner_));
}

SimHost& LastingFault::HostNamed(const std::string& name) const {
  return **absl::c_find_if(hosts_, [&name](const auto& host) { return host->name() == name; });
}

std::set<model::TaskId> LastingFault::Allocations() const {
  std::set<model::TaskId> ids;
  for (const auto* const entry : rules_.truth().TasksOf(model::AppId(kFront))) {
    if (entry->second.allocation) ids.insert(entry->first);
  }
  return ids;
}

size_t LastingFault::Serving() const {
  const model::ClusterView& truth = rules_.truth();
  return static_cast<size_t>(absl::c_count_if(Allocations(), [&truth](const model::TaskId& id) {
    return model::IsServing(truth, id, truth.tasks().at(id));
  }));
}

void LastingFault::CheckReadiness() const {
  const model::ClusterView& truth = rules_.truth();
  const std::set<model::TaskId> front = Allocations();
  for (const auto& [id, task] : truth.tasks()) {
    if (!task.allocation || !model::IsServing(truth, id, task)) continue;
    const SimHost& host = HostNamed(id.host);
    const auto* const container = host.engine().Find(task.status->container);
    const std::string what = absl::StrCat(id.allocation.str(), " on ", id.host, " counts as ready");
    if (container == nullptr || container->status != "running")
      rules_.Broken(what + ", but does not run");
    if (!front.contains(id)) continue;
    for (const model::TaskId& other : front) {
      if (IsCut(host, HostNamed(other.host)))
        rules_.Broken(absl::StrCat(what, ", but ", other.host, " cannot reach it"));
    }
  }
}

void LastingFault::CheckMoves(const std::set<model::TaskId>& before) const {
  const std::set<model::TaskId> after = Allocations();
  for (const model::TaskId& id : before) {
    const bool must_move = StopsVictimsService() && id.host == victim_->name();
    if (must_move != after.contains(id)) continue;
    rules_.Broken(absl::StrCat(id.allocation.str(), " on ", id.host,
                               must_move ? " cannot serve, but is not replaced"
                                         : " is replaced, although its host is not at fault"));
  }
  if (MakesVictimUnfit() && Serving() != kFrontTasks) {
    rules_.Broken(
        absl::StrCat(Serving(), " of ", kFrontTasks, " tasks serve beside a broken host"));
  }
}

void LastingFault::CheckNewWork() {
  const std::set<model::TaskId> before = Allocations();
  Finish(control::Scale(context_, model::AppId(kFront), {{"web", 2 * kFrontTasks}}));
  // A task on a full host would be replaced at once, so the end state alone does not show it.
  const auto check_victim = [&] {
    for (const model::TaskId& id : Allocations()) {
      if (MakesVictimUnfit() && id.host == victim_->name() && !before.contains(id))
        rules_.Broken(absl::StrCat(id.allocation.str(), " is placed on the broken host ", id.host));
    }
    return false;
  };
  cluster_.world().RunUntil(cluster_.world().now() + std::chrono::seconds(5), check_victim);
  if (Allocations().size() != 2 * kFrontTasks + 1)
    rules_.Broken("a fault keeps all hosts from new work");
}

}  // namespace keelson::sim
