#include "cluster/control/apps/schedules.h"

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/containers/removed_containers.h"
#include "cluster/control/waits/cluster_poller.h"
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
  ClusterPoller poller(context, service.app);
  while (true) {
    KEELSON_AWAIT_VALUE(view, poller.Next());
    const auto change = jobs::StartNow(view, service, context.now());
    if (absl::IsAborted(change.status())) continue;  // The container of the last run is stopping.
    if (!change.ok()) co_return Refused(change.status());
    KEELSON_AWAIT_VALUE(result, context.client.kv().CommitAsync(jobs::TxnOf(*change, view)));
    if (result.succeeded)
      co_return change->status.value_or(model::ScheduleStatus()).runs.back().name;
  }
}

Future<model::JobRun> WaitForRun(const Context& context, ServiceId service, std::string name) {
  ClusterPoller poller(context, service.app);
  for (std::string reported;;) {
    KEELSON_AWAIT_VALUE(view, poller.Next());
    const auto run = FindRun(view, service.app, name);
    if (!run.ok()) co_return client::WithOutcome(run.status(), client::Outcome::kUnknown);
    if (!run->active()) co_return run;
    if (std::exchange(reported, run->message) != run->message && !reported.empty())
      context.Report(JobWaiting{reported});
  }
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
