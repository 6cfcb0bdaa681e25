#include "cluster/control/waits/service_wait.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/try.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/control/waits/container_waits.h"
#include "cluster/control/waits/reachability.h"
#include "cluster/control/waits/task_reporter.h"

namespace keelson::control {
namespace {

using Goal = model::Dependency::Condition;
using model::Phase;

// Returns the tasks of the service that have an allocation on a live host.
std::vector<const model::Task*> LiveTasksOf(const model::ClusterView& view, const AppId& app,
                                            const std::string& service) {
  std::vector<const model::Task*> tasks;
  for (const auto* const entry : view.TasksOf(app)) {
    const auto& allocation = entry->second.allocation;
    if (allocation && allocation->service() == service && view.IsLive(entry->first.host)) {
      tasks.push_back(&entry->second);
    }
  }
  return tasks;
}

bool IsSuperseded(const model::Task& task, const std::vector<const model::Task*>& tasks) {
  const model::Allocation& own = *task.allocation;
  return absl::c_any_of(tasks, [&own](const model::Task* other) {
    const model::Allocation& next = *other->allocation;
    return next.slot == own.slot && (!own.slot.is_global() || next.host == own.host) &&
           next.id.revision() > own.id.revision();
  });
}

// A refusal is no failure yet: another host may run the container.
bool HasFailed(const model::Task& task) {
  if (!task.status || task.allocation->stopped) return false;
  return task.status->failing() ||
         (task.status->phase == Phase::kFailed && !task.status->refused());
}

bool MeetsGoal(const model::Task& task, Goal goal) {
  if (!task.status || task.allocation->stopped) return false;
  const model::TaskStatus& status = *task.status;
  if (status.phase == Phase::kComplete) return true;
  if (status.container.empty()) return false;
  if (goal != Goal::kStarted) return goal == Goal::kHealthy && status.ready();
  return status.phase == Phase::kRunning || (HasExited(status) && status.phase == Phase::kFailed) ||
         (status.phase == Phase::kStarting && status.restarts > 0);
}

absl::Status TaskFailure(const model::Task& task) {
  return Refused(absl::FailedPreconditionError(absl::StrCat(
      task.allocation->service(), " on ", task.allocation->host, ": ", task.status->message)));
}

// Begins with the words of Docker Compose, which scripts look for.
absl::Status DependencyFailure(const model::ClusterView& view, const model::Task& task,
                               const std::string& dependent) {
  std::string text = "dependency failed to start";
  for (const Container& one : ContainersIn(view, task.allocation->app())) {
    if (one.allocation.id != task.allocation->id) continue;
    if (HasExited(one.status)) {
      absl::StrAppend(&text, ": container ", one.name, " exited (", one.status.exit_code, ")");
    } else if (one.status.running) {
      absl::StrAppend(&text, ": container ", one.name, " is unhealthy");
    }
  }
  return Refused(absl::FailedPreconditionError(
      absl::StrCat(text, "\n", dependent, " needs ", TaskFailure(task).message())));
}

// Returns the reason why a service for which the scheduler waits will not start, or OK.
absl::Status ObstacleOf(const model::ClusterView& view, const AppId& app,
                        const model::ServiceSpec& spec, const model::Waiting& waiting) {
  const model::RolloutStatus& status = *FindRolloutStatus(view, app);
  if (const auto unrelated = status.failing.find(waiting.service);
      unrelated != status.failing.end())
    return Refused(absl::FailedPreconditionError(unrelated->second));
  if (status.step != model::RolloutStatus::Step::kFailed) return absl::OkStatus();
  // The scheduler's message begins with the service that it concerns.
  if (status.message.starts_with(waiting.service + ": ")) {
    return Refused(absl::FailedPreconditionError(status.message));
  }
  for (const auto& [name, dependency] : spec.depends_on) {
    if (!dependency.required) continue;
    for (const model::Task* const task : LiveTasksOf(view, app, name)) {
      const bool satisfies = task->status && task->status->phase == Phase::kRunning &&
                             dependency.condition == Goal::kStarted;
      if (!HasFailed(*task) || satisfies) continue;
      return DependencyFailure(view, *task, waiting.service);
    }
  }
  return absl::OkStatus();
}

// Returns the service as the rollout wants it, unless a later change has withdrawn that.
absl::StatusOr<model::Shared<model::ServiceSpec>> SpecIfStillDesired(const model::ClusterView& view,
                                                                     const Rollout& rollout,
                                                                     const std::string& service) {
  using Step = model::RolloutStatus::Step;
  const model::Release* const desired = DesiredRelease(view, rollout.app);
  if (desired != nullptr) {
    const model::AppView& app = view.apps().at(rollout.app);
    if (app.status->step == Step::kRollingBack || app.status->step == Step::kRolledBack) {
      return Refused(absl::FailedPreconditionError(
          absl::StrCat(rollout.app.str(), " failed and is rolled back: ", app.status->message)));
    }
    const auto own = app.releases.find(rollout.release);
    const auto& services = desired->application.services;
    const auto now = services.find(service);
    if (own != app.releases.end() && now != services.end() && !app.desired->IsStopped(service)) {
      const auto before = own->second.application.services.find(service);
      if (before != own->second.application.services.end() && before->second == now->second) {
        return now->second;
      }
    }
  }
  return Refused(absl::AbortedError(absl::StrCat("another command has changed, stopped or removed ",
                                                 service, " before it started; `kvctl ps -p ",
                                                 rollout.app.str(), "` shows its state")));
}

// The agent must have seen the request, or it would not restart a container that exited by itself.
bool HasStoppedOnRequest(const model::Task& task) {
  if (!task.allocation || !task.allocation->stopped || !task.status) return false;
  const model::TaskStatus& status = *task.status;
  return !status.running &&
         (status.phase == Phase::kStopped || status.phase == Phase::kPreparing || status.refused());
}

Future<Done> WaitForEachTask(const Context& context, AppId app, ServiceNames services,
                             bool (*is_done)(const model::Task&)) {
  const auto all_done = [&](const model::ClusterView& view) {
    return ReachedIf(absl::c_all_of(view.TasksOf(app), [&](const auto* entry) {
      return !services.contains(entry->second.slot()->service.name) ||
             !view.IsLive(entry->first.host) || is_done(entry->second);
    }));
  };
  ClusterWatch watch(context, app);
  KEELSON_AWAIT_OK(watch.WaitFor(all_done));
  co_return Done();
}

bool FitsOnNoHost(const model::ClusterView& view, const ServiceId& service) {
  const model::RolloutStatus* const rollout = FindRolloutStatus(view, service.app);
  return rollout != nullptr && absl::c_any_of(rollout->waiting, [&](const model::Waiting& one) {
           return one.unplaced && one.service == service.name;
         });
}

std::optional<Container> RunningJobOf(const model::ClusterView& view, const ServiceId& service) {
  for (Container& one : ContainersIn(view, service.app, {service.name})) {
    if (one.allocation.is_job() && one.status.running && !one.task.host_is_lost)
      return std::move(one);
  }
  return std::nullopt;
}

// Whether the scheduler or an agent is still working towards the start of the service.
bool IsBeingStarted(const model::ClusterView& view, const ServiceId& service) {
  const model::Release* const release = DesiredRelease(view, service.app);
  if (release == nullptr || !release->application.services.contains(service.name)) return false;
  const Rollout rollout{service.app, release->number, view.apps().at(service.app).desired->attempt};
  if (!HasBegun(view, rollout)) return true;
  return !HasReached(view, rollout, service.name, Goal::kStarted).value_or(true);
}

}  // namespace

bool HasExited(const model::TaskStatus& status) {
  if (status.phase == Phase::kComplete) return true;  // The container may have been removed since.
  return !status.container.empty() && !status.running && !status.refused() &&
         (status.phase == Phase::kComplete || status.phase == Phase::kFailed ||
          status.phase == Phase::kStopped);
}

bool HasBegun(const model::ClusterView& view, const Rollout& rollout) {
  const model::RolloutStatus* const status = FindRolloutStatus(view, rollout.app);
  return status != nullptr && status->release >= rollout.release &&
         status->attempt >= rollout.attempt;
}

absl::StatusOr<bool> HasReached(const model::ClusterView& view, const Rollout& rollout,
                                const std::string& service, Goal goal) {
  KEELSON_TRY_VALUE(spec, SpecIfStillDesired(view, rollout, service));
  bool reached = true;
  const std::vector<const model::Task*> tasks = LiveTasksOf(view, rollout.app, service);
  for (const model::Task* const task : tasks) {
    if (IsSuperseded(*task, tasks)) {
      reached = false;
      continue;
    }
    // The predecessor of a failed container keeps running, so the service has not changed.
    const bool has_predecessor = absl::c_any_of(tasks, [&](const model::Task* other) {
      return other->allocation->slot == task->allocation->slot && IsSuperseded(*other, tasks);
    });
    const bool meets = MeetsGoal(*task, goal);
    const bool is_final =
        FindRolloutStatus(view, rollout.app)->step != model::RolloutStatus::Step::kRolling;
    if (is_final && HasFailed(*task) && (!meets || has_predecessor)) return TaskFailure(*task);
    reached &= meets;
  }
  for (const model::Waiting& waiting : FindRolloutStatus(view, rollout.app)->waiting) {
    if (waiting.service != service) continue;
    KEELSON_TRY(ObstacleOf(view, rollout.app, *spec, waiting));
    reached = false;
  }
  // A container that has lost a shared network neither fails nor waits for the scheduler.
  const model::RolloutStatus& status = *FindRolloutStatus(view, rollout.app);
  if (!reached && status.step != model::RolloutStatus::Step::kRolling &&
      status.failing.contains(service))
    return Refused(absl::FailedPreconditionError(status.failing.at(service)));
  return reached;
}

Future<Done> WaitForServices(const Context& context, Rollout rollout, ServiceGoals goals) {
  if (goals.empty()) co_return Done();
  TaskReporter reporter(context, rollout.app);
  ServiceNames services;
  for (const auto& [service, goal] : goals) services.insert(service);
  ReachabilityWait reachability(context, rollout, services);
  const auto started = [&](const model::ClusterView& view) -> Future<GoalState> {
    if (DesiredRelease(view, rollout.app) == nullptr) co_return NoSuchApplication(rollout.app);
    reporter.Report(view);
    bool all = HasBegun(view, rollout);
    for (const auto& [service, goal] : all ? goals : ServiceGoals()) {
      const auto reached = HasReached(view, rollout, service, goal);
      if (!reached.ok() && IsCreatingContainers(view, rollout.app)) co_return UnderWay();
      if (!reached.ok()) co_return reached.status();
      all &= *reached;
    }
    if (!all) co_return UnderWay();
    KEELSON_AWAIT_VALUE(state, reachability.Check(view));
    if (state != ReachabilityWait::State::kUnreachable)
      co_return ReachedIf(state == ReachabilityWait::State::kReachable);
    co_return Refused(absl::FailedPreconditionError(absl::StrCat(
        "the containers run, but not all clients can reach them: ", reachability.problem())));
  };
  ClusterWatch watch(context, rollout.app);
  KEELSON_AWAIT_OK(watch.WaitFor(started));
  co_return Done();
}

Future<Done> WaitUntilStopped(const Context& context, AppId app, ServiceNames services) {
  return WaitForEachTask(context, std::move(app), std::move(services), HasStoppedOnRequest);
}

Future<Done> WaitUntilRemoved(const Context& context, AppId app, ServiceNames services) {
  return WaitForEachTask(context, std::move(app), std::move(services),
                         [](const model::Task&) { return false; });
}

Future<std::vector<Container>> WaitForExits(const Context& context, AppId app,
                                            std::vector<std::string> services) {
  KEELSON_AWAIT_VALUE(first, ReadAppView(context, app));
  std::vector<Container> pending = ContainersIn(first, app, services);
  // After a failed update, the earlier container keeps running.
  std::erase_if(pending, [](const Container& one) { return one.has_successor; });
  // Jobs of the past must not decide the exit code.
  if (absl::c_any_of(pending, [](const Container& one) { return !HasExited(one.status); })) {
    std::erase_if(pending, [](const Container& one) {
      return one.allocation.is_job() && HasExited(one.status);
    });
  }
  if (pending.empty()) {
    co_return Refused(absl::NotFoundError(
        absl::StrCat(app.str(), " has no containers of ", absl::StrJoin(services, ", "))));
  }
  std::vector<Container> exited;
  const auto all_exited = [&](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    std::vector<Container> running;
    for (Container& container : pending) {
      const auto task = view.tasks().find(container.allocation.task());
      if (task == view.tasks().end() || !task->second.status || !view.IsLive(task->first.host)) {
        return Refused(absl::UnavailableError(absl::StrCat(
            container.name, " was removed, or its host was lost, so its exit code is unknown")));
      }
      const bool restarted = task->second.status->restarts > container.status.restarts;
      container.status = *task->second.status;
      const bool has_ended =
          HasExited(container.status) ||
          (container.status.container.empty() && container.status.phase == Phase::kFailed);
      (restarted || has_ended ? exited : running).push_back(std::move(container));
    }
    pending = std::move(running);
    return ReachedIf(pending.empty());
  };
  ClusterWatch watch(context, app);
  KEELSON_AWAIT_OK(watch.WaitFor(all_exited, {.may_begin_without_quorum = true}));
  co_return std::move(exited);
}

Future<Container> FindRunningContainer(const Context& context, ServiceId service,
                                       std::optional<int64_t> slot) {
  std::optional<Container> found;
  absl::Status lost;
  const auto decided = [&](const model::ClusterView& view) -> GoalState {
    lost = absl::OkStatus();
    for (Container& container : ContainersIn(view, service.app)) {
      const SlotId& own = container.task.slot;
      if (own.service != service || (slot && own.number != *slot)) continue;
      lost.Update(container.unreachable);
      if (!container.status.running || container.task.host_is_lost) continue;
      found = std::move(container);
      return Reached();
    }
    if (!lost.ok() && FitsOnNoHost(view, service)) return Reached();
    if (IsBeingStarted(view, service)) return UnderWay{.timeout = absl::Minutes(1)};
    if (!slot && lost.ok()) found = RunningJobOf(view, service);
    return Reached();
  };
  // Unlike a wait, this read works without a quorum.
  KEELSON_AWAIT_VALUE(first, ReadCluster(context, service.app));
  if (std::holds_alternative<UnderWay>(decided(first))) {
    ClusterWatch watch(context, service.app);
    KEELSON_AWAIT_RESULT(waited, watch.WaitFor(decided));
    if (!waited.ok() && !absl::IsDeadlineExceeded(waited.status()))
      co_return Refused(waited.status());
  }
  if (found) co_return *std::move(found);
  if (!lost.ok()) co_return lost;
  co_return Refused(absl::NotFoundError(
      absl::StrCat("service \"", service.name, "\" is not running",
                   slot ? absl::StrCat(" container #", *slot) : "", "; `kvctl ps -p ",
                   service.app.str(), "` lists the containers")));
}

}  // namespace keelson::control
