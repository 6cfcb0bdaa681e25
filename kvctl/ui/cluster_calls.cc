// The calls that describe hosts and applications from the snapshot alone.
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/application_store.h"
#include "cluster/control/deploy/releases.h"
#include "cluster/mirror/controllers/survival.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/model/route_health.h"
#include "cluster/model/task_health.h"
#include "cluster/status/app_health.h"
#include "cluster/status/problem.h"
#include "kvctl/ui/call.h"

namespace keelson::kvctl::ui {
namespace {

using control::ClusterSnapshot;
using TaskEntries = std::vector<const model::ClusterView::Tasks::value_type*>;

// REQUIRES: the task has an allocation.
const char* StateOf(const model::ClusterView& view, const model::TaskId& id,
                    const model::Task& task) {
  const std::optional<model::TaskStatus>& status = task.status;
  if (status && status->phase == model::Phase::kComplete) return "completed";
  if (task.allocation->stopped) return "stopped";
  if (!view.IsLive(id.host)) return "lost";
  if (model::IsServing(view, id, task)) return "ready";
  if (status && status->ready()) return "unreachable";
  return status && status->phase == model::Phase::kFailed ? "failed" : "not ready";
}

std::string TasksJson(const ClusterSnapshot& snapshot, const TaskEntries& entries) {
  JsonArray array;
  for (const auto* const entry : entries) {
    const auto& [id, task] = *entry;
    if (!task.allocation || snapshot.hidden.contains(task.allocation->app())) continue;
    array.Raw(JsonObject()
                  .Text("id", id.allocation.str())
                  .Text("app", task.allocation->app().str())
                  .Text("service", task.allocation->service())
                  .Int("slot", task.allocation->slot.number)
                  .Text("host", id.host)
                  .SomeInt("release", task.allocation->release)
                  .Text("state", StateOf(snapshot.view, id, task))
                  .SomeBool("running",
                            task.status && task.status->running && snapshot.view.IsLive(id.host))
                  .Done());
  }
  return array.Done();
}

status::Problems ProblemsIn(const control::Context& context) {
  return status::ProblemsOf(context.snapshot->view, context.now(),
                            {.partial = context.snapshot->restricted});
}

template <typename Filter>
std::string CausesJson(const status::Problems& problems, Filter matches) {
  JsonArray array;
  for (const status::Problem& problem : problems) {
    if (matches(problem)) array.Raw(JsonString(problem.cause));
  }
  return array.Done();
}

JsonObject HostJson(const ClusterSnapshot& snapshot, const std::string& name,
                    const status::Problems& problems) {
  const model::HostView& host = snapshot.view.hosts().at(name);
  JsonObject object;
  if (host.info) {
    object.Text("address", host.info->address)
        .Raw("cpus", absl::StrCat(host.info->cpus))
        .Int("memory", host.info->memory)
        .Text("version", host.info->version);
  }
  const bool is_active = host.settings.availability == model::Availability::kActive;
  const auto is_only_here = [&name](const auto& entry) {
    return entry.second.host == name && !entry.second.mirror && !entry.second.removed;
  };
  return object.Text("name", name)
      .Int("only_copies", std::ranges::count_if(snapshot.view.resources().volumes(), is_only_here))
      .Bool("live", host.live)
      .SomeText("availability", is_active        ? ""
                                : host.drained() ? "drained"
                                                 : "cordoned")
      .Raw("problems",
           CausesJson(problems, [&](const auto& one) { return one.host == name && !one.app; }))
      .Raw("tasks", TasksJson(snapshot, snapshot.view.TasksOn(name)));
}

JsonObject AppJson(const model::ClusterView& view, const model::AppId& app,
                   const status::Problems& problems) {
  const status::ApplicationHealth health = status::HealthOf(view, app);
  JsonObject object;
  object.Text("name", app.str()).Uint("expected", health.expected).Uint("serving", health.serving);
  const auto is_own = [&app](const status::Problem& one) { return one.app == app; };
  const auto first = std::ranges::find_if(problems, is_own);
  if (first != problems.end()) object.Text("problem", first->cause);
  object.Raw("problems", CausesJson(problems, is_own));
  if (!view.apps().contains(app)) return object.Text("step", "orphaned");
  const auto status = view.apps().at(app).status.value_or(model::RolloutStatus());
  return object.Text("step", model::StepName(status.step))
      .Bool("degraded", status.is_degraded())
      .Int("release", status.release)
      .SomeInt("good", status.good.value_or(0))
      .SomeInt("since", status.since)
      .SomeText("message", status.message)
      .SomeText("stuck", status.stuck);
}

std::string ServicesJson(const model::Release* release, const model::AppView& app) {
  if (release == nullptr || !app.desired) return "[]";
  return JsonList(release->application.services, [&desired = *app.desired](const auto& entry) {
    const auto& [name, spec] = entry;
    const auto scaled = desired.scale.find(name);
    return JsonObject()
        .Text("name", name)
        .Text("image", spec->image)
        .Bool("global", IsGlobal(*spec))
        .Bool("shares_data", WriteToSameData(*spec, *spec))
        .Bool("scheduled", spec->schedule.has_value())
        .Int("replicas", scaled != desired.scale.end() ? scaled->second : ReplicasOf(*spec))
        .Raw("depends_on",
             JsonList(spec->depends_on, [](const auto& one) { return JsonString(one.first); }))
        .Done();
  });
}

// The services that name `service` in depends_on, directly or through others.
std::string DependentsJson(const model::ClusterView& view, const model::ServiceId& service) {
  const model::Release* const release = model::ActiveRelease(view, service.app);
  if (release == nullptr) return "[]";
  std::set<std::string> found;
  for (std::vector<std::string> pending = {service.name}; !pending.empty();) {
    const std::string needed = std::move(pending.back());
    pending.pop_back();
    for (const auto& [name, spec] : release->application.services) {
      if (spec->depends_on.contains(needed) && found.insert(name).second) pending.push_back(name);
    }
  }
  return JsonList(found, [](const std::string& name) { return JsonString(name); });
}

std::string ReleasesJson(const model::AppView& app) {
  const auto status = app.status.value_or(model::RolloutStatus());
  return JsonList(app.releases, [&status](const auto& entry) {
    const auto& [number, release] = entry;
    return JsonObject()
        .Int("number", number)
        .Int("at", release.at)
        .Text("by", release.by)
        .SomeText("commit", release.commit.value_or(""))
        .Bool("never_ready", control::WasNeverReady(status, number))
        .Done();
  });
}

std::string BackupWorkJson(const model::ClusterView& view, const model::AppId& app) {
  constexpr const char* kNames[] = {"backup", "listing of backups", "restore", "drill"};
  JsonArray array;
  for (const auto& [key, request] : view.records().Of<model::BackupRequest>()) {
    if (key.scope != app.str() || request.state != model::BackupRequest::State::kRunning) continue;
    array.Raw(JsonString(absl::StrCat("A ", kNames[static_cast<size_t>(request.kind)],
                                      " is in progress: ", request.message)));
  }
  return array.Done();
}

absl::StatusOr<std::string> HostNamedIn(const Call& call, const model::ClusterView& view) {
  std::string name = call.arguments().TextOf("host");
  if (view.hosts().contains(name)) return name;
  return absl::NotFoundError("the cluster has no host " + name);
}

}  // namespace

Result ClusterCall(Call& call) {
  KEELSON_TRY_VALUE(context, call.Reading());
  const ClusterSnapshot& snapshot = *context.snapshot;
  const model::ClusterView& view = snapshot.view;
  const status::Problems problems = ProblemsIn(context);
  std::set<model::AppId> apps;
  for (const auto& [app, records] : view.apps()) apps.insert(app);
  for (const auto& [id, task] : view.tasks()) {
    if (task.allocation && !snapshot.hidden.contains(task.allocation->app()))
      apps.insert(task.allocation->app());
  }
  return JsonObject()
      .Bool("has_scheduler", view.scheduler().has_value())
      .Bool("partial", !snapshot.hidden.empty())
      .Raw("unreadable", JsonList(view.unreadable(),
                                  [](const auto& record) {
                                    return JsonString(std::string(record.second.message()));
                                  }))
      .Raw("apps",
           JsonList(apps, [&](const auto& app) { return AppJson(view, app, problems).Done(); }))
      .Raw("hosts", JsonList(view.hosts(), [&](const auto& host) {
             return HostJson(snapshot, host.first, problems).Done();
           }));
}

Result HostLossCall(Call& call) {
  KEELSON_TRY_VALUE(context, call.Reading());
  const ClusterSnapshot& snapshot = *context.snapshot;
  KEELSON_TRY_VALUE(host, HostNamedIn(call, snapshot.view));
  if (snapshot.restricted)
    return absl::PermissionDeniedError(
        "only a user who may read all applications can see where services would restart");
  JsonObject services;
  for (const auto& [service, successor] :
       mirror::ForecastLoss(snapshot.view, host, context.now())) {
    JsonObject object;
    successor.ok() ? object.Text("host", *successor)
                   : object.Text("obstacle", std::string(successor.status().message()));
    object.Raw("dependents", DependentsJson(snapshot.view, service));
    services.Raw(service.ToString(), object.Done());
  }
  return JsonObject().Raw("services", services.Done());
}

Result AppCall(Call& call) {
  KEELSON_TRY_VALUE(app, call.App());
  KEELSON_TRY_VALUE(context, call.Reading());
  KEELSON_TRY_VALUE(view, control::ReadCluster(context, app).Get());
  const auto found = view.apps().find(app);
  if (found == view.apps().end() && view.TasksOf(app).empty())
    return control::NoSuchApplication(app);
  const model::AppView records = found != view.apps().end() ? found->second : model::AppView();
  const model::Release* const active = model::ActiveRelease(view, app);
  return AppJson(view, app, ProblemsIn(context))
      .SomeInt("active", active != nullptr ? active->number : 0)
      .Raw("sites", JsonList(model::RouteStatesOf(view, app, context.now()),
                             [](const auto& route) { return JsonString(route.url()); }))
      .Raw("backup_work", BackupWorkJson(view, app))
      .Raw("services", ServicesJson(active, records))
      .Raw("releases", ReleasesJson(records))
      .Raw("tasks", TasksJson(*context.snapshot, view.TasksOf(app)));
}

Result ReleaseCall(Call& call) {
  KEELSON_TRY_VALUE(app, call.App());
  KEELSON_TRY_VALUE(number, call.Number("release", 1));
  KEELSON_TRY_VALUE(context, call.Reading());
  const auto& apps = context.snapshot->view.apps();
  if (!apps.contains(app) || !apps.at(app).releases.contains(number))
    return absl::NotFoundError(absl::StrCat("release ", number, " of ", app.str(), " is not kept"));
  return JsonObject().Raw("document", model::ToJson(apps.at(app).releases.at(number).application));
}

}  // namespace keelson::kvctl::ui
