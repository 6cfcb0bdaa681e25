#include "cluster/control/waits/rollout_wait.h"

#include <optional>
#include <string>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "cluster/control/waits/cluster_poller.h"
#include "cluster/control/waits/failure_output.h"
#include "cluster/control/waits/reachability.h"
#include "cluster/control/waits/service_wait.h"
#include "cluster/control/waits/task_reporter.h"
#include "cluster/model/deleted_volume.h"
#include "cluster/model/keys.h"
#include "cluster/schedule/planner.h"

namespace keelson::control {
namespace {

// The trash came with the first version after d3e5289.
bool HasEarlierScheduler(const model::ClusterView& view) {
  const auto host = view.hosts().find(view.scheduler().value_or(""));
  return host != view.hosts().end() && host->second.info &&
         !host->second.info->features.contains(model::kTrashFeature);
}

// Whether the scheduler still has to act on `app`, so that its stored status is out of date.
bool HasPendingActions(const model::ClusterView& view, const AppId& app, model::Millis now) {
  const schedule::Decision decision = schedule::Schedule(view, now);
  return absl::c_any_of(decision.actions, [&](const schedule::Action& action) {
    if (const auto* const put = std::get_if<schedule::PutAllocation>(&action.change)) {
      return put->allocation.app() == app;
    }
    if (const auto* const deletion = std::get_if<schedule::DeleteAllocation>(&action.change)) {
      const auto tasks = view.tasks_by_app().find(app);
      return tasks != view.tasks_by_app().end() && tasks->second.contains(deletion->task);
    }
    // An earlier version would never write the status that this one expects.
    return schedule::KeyOf(action) == model::RolloutStatusKey(app) && !HasEarlierScheduler(view);
  });
}

// Whether a later desired state of the same release has taken back a part of `requested`.
bool Contradicts(const model::DesiredState& later, const model::DesiredState& requested) {
  if (later.stopped != requested.stopped || later.paused != requested.paused) return true;
  if (requested.stopped_services.empty() && !later.stopped_services.empty()) return true;
  for (const std::string& service : requested.stopped_services) {
    if (!later.IsStopped(service)) return true;
  }
  return absl::c_any_of(requested.scale, [&later](const auto& entry) {
    return !later.scale.contains(entry.first) || later.scale.at(entry.first) != entry.second;
  });
}

// Whether another user has removed the application, or has asked for something else.
bool IsWithdrawn(const model::ClusterView& view, const Rollout& rollout) {
  const auto found = view.apps().find(rollout.app);
  if (found == view.apps().end() || !found->second.desired) return true;
  const model::DesiredState& desired = *found->second.desired;
  if (desired.release != rollout.release) return true;
  return rollout.requested && Contradicts(desired, *rollout.requested);
}

bool LacksRequestedService(const model::RolloutStatus& status, const Rollout& rollout) {
  return absl::c_any_of(status.failing, [&rollout](const auto& entry) {
    return rollout.services.empty() || rollout.services.contains(entry.first);
  });
}

// A change of some services of a good release does not depend on the failure of another one.
std::optional<RolloutResult::Outcome> OutcomeOfRequestedServices(const model::ClusterView& view,
                                                                 const Rollout& rollout) {
  using Goal = model::Dependency::Condition;
  const model::AppView& app = view.apps().at(rollout.app);
  if (app.application() == nullptr) return RolloutResult::Outcome::kFailed;
  const auto& specs = app.application()->services;
  const auto& waiting = FindRolloutStatus(view, rollout.app)->waiting;
  bool all = true;
  for (const std::string& name : rollout.services) {
    if (!specs.contains(name) || app.desired.value().IsStopped(name)) continue;
    const Goal goal = RunsToCompletion(*specs.at(name)) ? Goal::kCompleted : Goal::kHealthy;
    const absl::StatusOr<bool> reached = HasReached(view, rollout, name, goal);
    if (!reached.ok()) return RolloutResult::Outcome::kFailed;
    all &= *reached;
  }
  if (all) return RolloutResult::Outcome::kSucceeded;
  // The status names only one failure, so a slot that waits for no container may wait for ever.
  const bool progresses =
      waiting.empty() || absl::c_any_of(view.TasksOf(rollout.app), [&](const auto* entry) {
        const model::Task& task = entry->second;
        if (!view.IsLive(entry->first.host)) return false;
        if (!task.allocation || !task.status) return true;
        return !task.allocation->stopped && !task.status->ready() && !task.status->failing() &&
               !HasExited(*task.status);
      });
  return progresses ? std::nullopt : std::optional(RolloutResult::Outcome::kFailed);
}

// Returns nothing while the rollout is in progress.
std::optional<RolloutResult::Outcome> OutcomeOfRollout(const model::ClusterView& view,
                                                       const Rollout& rollout, model::Millis now) {
  using Outcome = RolloutResult::Outcome;
  using Step = model::RolloutStatus::Step;
  const model::RolloutStatus* const status = FindRolloutStatus(view, rollout.app);
  if (status == nullptr || status->attempt < rollout.attempt) return std::nullopt;
  if (status->release > rollout.release) return Outcome::kSuperseded;
  if (status->release != rollout.release) return std::nullopt;
  // A later attempt at the same release, such as a second `up`, stands for this one if it succeeds.
  const bool was_halted = status->step == Step::kStopped || status->step == Step::kPaused;
  if (status->attempt > rollout.attempt && was_halted) return Outcome::kSuperseded;
  if (HasPendingActions(view, rollout.app, now)) return std::nullopt;
  switch (status->step) {
    case Step::kReady:
      return LacksRequestedService(*status, rollout) ? Outcome::kDegraded : Outcome::kSucceeded;
    case Step::kStopped:
    case Step::kPaused:
      return Outcome::kSucceeded;
    case Step::kFailed:
      if (status->good != status->release || rollout.services.empty()) return Outcome::kFailed;
      return OutcomeOfRequestedServices(view, rollout);
    case Step::kRolledBack:
      return Outcome::kRolledBack;
    case Step::kRollingBack:
      if (!status->stuck.empty()) return Outcome::kRollbackStuck;
      break;
    case Step::kRolling:
      break;
  }
  return std::nullopt;
}

}  // namespace

Future<RolloutResult> WaitForRollout(const Context& context, Rollout rollout) {
  using Outcome = RolloutResult::Outcome;
  ClusterPoller poller(context, rollout.app);
  TaskReporter reporter(context, rollout.app);
  FailureOutput output(context, rollout);
  ReachabilityWait reachability(context, rollout.app);
  // A request to stop some services does not depend on the others.
  const bool stops = rollout.requested && !rollout.requested->stopped_services.empty();
  while (true) {
    KEELSON_AWAIT_VALUE(view, poller.Next());
    reporter.Report(view);
    KEELSON_AWAIT(output.ReportFailed(view));
    // Without a quorum, the view may be older than the rollout.
    if (poller.revision() >= rollout.revision && IsWithdrawn(view, rollout)) {
      co_return RolloutResult{.outcome = Outcome::kSuperseded};
    }
    if (const auto outcome = OutcomeOfRollout(view, rollout, context.now())) {
      const bool failed = outcome != Outcome::kSucceeded && outcome != Outcome::kSuperseded;
      if (failed) KEELSON_AWAIT(output.ReportRemaining(view));
      RolloutResult result{.outcome = *outcome, .status = *FindRolloutStatus(view, rollout.app)};
      const bool is_ready = result.status.step == model::RolloutStatus::Step::kReady ||
                            result.status.step == model::RolloutStatus::Step::kFailed;
      if (outcome != Outcome::kSucceeded || !is_ready || stops) co_return result;
      KEELSON_AWAIT_VALUE(state, reachability.Check(view));
      if (state == ReachabilityWait::State::kUndecided) continue;
      if (state == ReachabilityWait::State::kUnreachable) {
        result.outcome = Outcome::kUnreachable;
        result.status.message = reachability.problem();
      }
      co_return result;
    }
  }
}

}  // namespace keelson::control
