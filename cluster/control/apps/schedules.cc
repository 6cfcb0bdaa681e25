#include "cluster/control/apps/schedules.h"

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/containers/removed_containers.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/jobs/schedules.h"

namespace keelson::control {
namespace {

absl::StatusOr<model::JobRun> FindRun(const model::ClusterView& view, const AppId& app,
                                      const std::string& name) {
  for (const auto& [key, status] : view.records().Of<model::ScheduleStatus>()) {
    for (auto run = status.runs.rbegin(); run != status.runs.rend(); ++run) {
      if (key.scope == app.str() && (key.name == name || run->name == name)) return *run;
    }
  }
  return Refused(absl::NotFoundError(
      absl::StrCat(app.str(), " has no run of ", name, "; `kvctl jobs` lists the jobs")));
}

}  // namespace

Future<std::string> StartRun(const Context& context, ServiceId service) {
  std::string name;
  bool has_written = false;
  const auto stored = [&](const model::ClusterView& view) -> Future<GoalState> {
    const auto change = jobs::StartNow(view, service, context.now());
    if (absl::IsAborted(change.status())) co_return UnderWay();  // The last run is stopping.
    if (!change.ok()) co_return Refused(change.status());
    name = change->status.value().runs.back().name;
    has_written = true;
    KEELSON_AWAIT_VALUE(result, context.client.kv().CommitAsync(jobs::TxnOf(*change, view)));
    co_return ReachedIf(result.succeeded);
  };
  ClusterWatch watch(context, service.app);
  KEELSON_AWAIT_RESULT(waited, watch.WaitFor(stored));
  if (!waited.ok()) co_return has_written ? waited.status() : Refused(waited.status());
  co_return name;
}

Future<model::JobRun> WaitForRun(const Context& context, ServiceId service, std::string name) {
  std::string reported;
  const auto ended = [&](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    const auto run = FindRun(view, service.app, name);
    if (!run.ok()) return client::WithOutcome(run.status(), client::Outcome::kUnknown);
    if (run->active() && std::exchange(reported, run->message) != run->message && !reported.empty())
      context.Report(JobWaiting{reported});
    return ReachedIf(!run->active());
  };
  ClusterWatch watch(context, service.app);
  KEELSON_AWAIT_OK(watch.WaitFor(ended, {.may_begin_without_quorum = true}));
  co_return FindRun(watch.view(), service.app, name);
}

Future<RunLog> FindRunLog(const Context& context, AppId app, std::string name) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  const auto run = FindRun(view, app, name);
  if (!run.ok()) co_return run.status();
  for (TaskLocation task : LocateTasks(view, app, {run->name})) {
    task.removed = !run->active();
    co_return RunLog{*run, task};
  }
  KEELSON_AWAIT_VALUE(removed, FindRemovedContainers(context, view, app));
  for (const RemovedContainers::Container& container : removed.containers) {
    const TaskLocation& task = container.task;
    const auto revision = static_cast<int64_t>(task.allocation.revision());
    if (task.allocation ==
        model::AllocationId::New({{app, run->name}, 1}, task.host.name, revision))
      co_return RunLog{*run, task};
  }
  for (const auto& [host, cause] : removed.silent_hosts) {
    if (host == run->host)
      co_return absl::FailedPreconditionError(
          absl::StrCat("the log is on ", host, ": ", cause.message()));
  }
  co_return RunLog{*run};
}

}  // namespace keelson::control
