#include "cluster/control/waits/rollout_wait.h"

#include <optional>
#include <string>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/volumes/mirror_settings.h"
#include "cluster/control/waits/failure_output.h"
#include "cluster/control/waits/placement_wait.h"
#include "cluster/control/waits/reachability.h"
#include "cluster/control/waits/service_wait.h"
#include "cluster/control/waits/task_reporter.h"
#include "cluster/model/deleted_volume.h"
#include "cluster/model/event_records.h"
#include "cluster/model/keys.h"
#include "cluster/model/ownership.h"
#include "cluster/schedule/planner.h"

namespace keelson::control {
namespace {

// The trash came with the first version after d3e5289.
bool HasEarlierScheduler(const model::ClusterView& view) {
  const auto host = view.hosts().find(view.scheduler().value_or(""));
  return host != view.hosts().end() && host->second.info &&
         !host->second.info->features.contains(model::kTrashFeature);
}

// An agent without this feature does not report which containers it has probed for their routes.
bool HasLateProbes(const model::ClusterView& view) {
  return absl::c_any_of(view.hosts(), [](const auto& entry) {
    const auto& host = entry.second;
    return host.live && host.info && !host.info->features.contains(model::kAlertsFeature);
  });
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
                                                       const Rollout& rollout) {
  using Outcome = RolloutResult::Outcome;
  using Step = model::RolloutStatus::Step;
  const model::RolloutStatus* const status = FindRolloutStatus(view, rollout.app);
  if (status == nullptr || status->attempt < rollout.attempt) return std::nullopt;
  if (status->release > rollout.release) return Outcome::kSuperseded;
  if (status->release != rollout.release) return std::nullopt;
  // A later attempt at the same release, such as a second `up`, stands for this one if it succeeds.
  const bool was_halted = status->step == Step::kStopped || status->step == Step::kPaused;
  if (status->attempt > rollout.attempt && was_halted) return Outcome::kSuperseded;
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

// The cluster tests a name without a certificate every 30 s. A result from before `since` may name
// a cause that the user has removed meanwhile.
bool AwaitsNextTest(const model::ClusterView& view, const model::Route& route,
                    model::Millis since) {
  constexpr model::Millis kTestInterval = 30'000;
  const auto* const certificate =
      view.records().Find<model::Certificate>({CertificateNameFor(view, route.spec.host)});
  return route.spec.uses_tls() && certificate != nullptr && !certificate->for_hosts &&
         certificate->error && certificate->retry_at < since + kTestInterval;
}

// Whether a container without an allocation still runs behind a route or a published port.
bool MayServeReplacedContainers(const model::ClusterView& view, const AppId& app) {
  const model::Release* const release = DesiredRelease(view, app);
  return release != nullptr && absl::c_any_of(view.TasksOf(app), [&](const auto* entry) {
           const model::Task& task = entry->second;
           if (task.allocation || !task.status || !task.status->running || task.status->orphan ||
               !task.status->slot || !view.IsLive(entry->first.host))
             return false;
           const auto& services = release->application.services;
           const auto found = services.find(task.status->slot->service.name);
           return found != services.end() &&
                  !(found->second->routes.empty() && found->second->ports.empty());
         });
}

// The steps of the wait for a deployment, which share one watch.
class DeploymentWait {
 public:
  DeploymentWait(const Context& context, Rollout rollout)
      : context_(context),
        rollout_(std::move(rollout)),
        watch_(context, rollout_.app),
        reporter_(context, rollout_.app),
        output_(context, rollout_) {}

  Future<RolloutResult> AwaitRollout(OnStep on_step = {}) {
    ReachabilityWait reachability(context_, rollout_);
    const auto ended = [&](const model::ClusterView& view) {
      return CheckRollout(view, &reachability);
    };
    KEELSON_AWAIT_RESULT(waited, watch_.WaitFor(ended, {std::move(on_step)}));
    if (waited.ok()) co_return result_;
    if (!absl::IsDeadlineExceeded(waited.status())) co_return waited.status();
    watch_.Widen();
    KEELSON_AWAIT_OK(watch_.WaitFor(ended));
    co_return result_;
  }

  // Yields the notices. REQUIRES: the rollout has succeeded.
  Future<std::vector<std::string>> AwaitCopies(OnStep on_step) {
    const AppId& app = rollout_.app;
    const model::DesiredState& desired = watch_.view().apps().at(app).desired.value();
    if (!desired.copies && !desired.mirror_bytes) co_return std::vector<std::string>();
    // A conversion also depends on the other users of a volume.
    const auto* const claims = watch_.view().records().Find<model::Claims>({app.str()});
    if (claims == nullptr || !claims->shares.empty() || !claims->uses.empty()) watch_.Widen();
    const std::optional<int64_t> copies = rollout_.requested.value_or(desired).copies;
    const auto mirrored = [&app, copies](const model::ClusterView& view) -> GoalState {
      const auto found = view.apps().find(app);
      if (found != view.apps().end() && found->second.desired &&
          found->second.desired->copies != copies)
        return Blocked{absl::FailedPreconditionError(
            "another command has cancelled the conversion, or has changed the number of copies")};
      return status::Mirrored(view, app);
    };
    KEELSON_AWAIT_OK(watch_.WaitFor(mirrored, {std::move(on_step)}));
    co_return CopyNoticesOf(watch_.view(), app);
  }

  // A replaced container serves until it is drained. The timeout covers that and the default grace
  // period; a container with a longer one gets no requests any more.
  Future<Done> AwaitDrains() {
    absl::Duration timeout = absl::Seconds(20);
    // The services are ready, so the caller's timeout must not expire. The routes need time too.
    if (rollout_.deadline)
      timeout = std::min(timeout, absl::Milliseconds(*rollout_.deadline - context_.now()) / 2);
    const auto drained = [&](const model::ClusterView& view) -> GoalState {
      if (!MayServeReplacedContainers(view, rollout_.app)) return Reached();
      return UnderWay{.timeout = timeout};
    };
    KEELSON_AWAIT_RESULT(waited, watch_.WaitFor(drained));
    if (!waited.ok() && !absl::IsDeadlineExceeded(waited.status())) co_return waited.status();
    co_return Done();
  }

  // Ends once no route is pending, or after two minutes in which none has begun to serve.
  Future<std::vector<model::RouteState>> AwaitRoutes(OnStep on_step) {
    using Kind = model::RouteProblem::Kind;
    // The hosts may still be closing a former port 80.
    const model::Millis settled_at = context_.now() + 5000;
    std::vector<model::RouteState> states;
    int64_t fewest = INT64_MAX;
    std::string reported;
    const auto served = [&](const model::ClusterView& view) -> GoalState {
      states = RouteStatesOf(view, rollout_.app, context_.now());
      const bool settled = context_.now() >= settled_at;
      std::vector<std::string> pending;
      for (const model::RouteState& state : states) {
        if (!state.problem || state.problem->kind == Kind::kWarning) continue;
        if (state.problem->kind == Kind::kPending || !settled ||
            AwaitsNextTest(view, state.route, began_at_))
          pending.push_back(state.url() + ": " + state.problem->message);
      }
      if (pending.empty()) return ReachedIf(states.empty() || settled || !HasLateProbes(view));
      if (settled && on_step && std::exchange(reported, pending[0]) != pending[0])
        on_step(reported);
      fewest = std::min<int64_t>(fewest, std::ssize(pending));
      return UnderWay{.progress = fewest, .timeout = absl::Minutes(2)};
    };
    KEELSON_AWAIT_RESULT(waited, watch_.WaitFor(served));
    if (!waited.ok() && !absl::IsDeadlineExceeded(waited.status())) co_return waited.status();
    co_return std::move(states);
  }

  // A container is ready only after the first check of its configs, so their result is known.
  absl::Status CheckConfigs() const {
    const model::ClusterView& view = watch_.view();
    for (const auto* const entry : view.TasksOf(rollout_.app)) {
      const model::Task& task = entry->second;
      if (!task.allocation || task.allocation->stopped || !task.status || !task.status->warning ||
          !task.status->running || !view.IsLive(entry->first.host))
        continue;
      const std::string service = task.allocation->service();
      if (rollout_.services.empty() || rollout_.services.contains(service))
        return absl::AbortedError(service + ": " + *task.status->warning);
    }
    return absl::OkStatus();
  }

 private:
  Future<GoalState> CheckRollout(const model::ClusterView& view, ReachabilityWait* reachability) {
    using Outcome = RolloutResult::Outcome;
    reporter_.Report(view);
    KEELSON_AWAIT(output_.ReportFailed(view));
    result_ = RolloutResult{.outcome = Outcome::kSuperseded};
    if (IsWithdrawn(view, rollout_)) co_return Reached();
    const std::optional<std::string> unplaced = placement_.Check(view, rollout_, context_.now());
    const std::optional<Outcome> outcome =
        unplaced ? Outcome::kFailed : OutcomeOfRollout(view, rollout_);
    if (!outcome) co_return UnderWay();
    if (outcome == Outcome::kSuperseded) co_return Reached();
    if (HasPendingActions(view, rollout_.app, context_.now())) {
      // If the scheduler does not act, the cause may be an application that the view lacks.
      UnderWay pending;
      if (watch_.is_narrow()) pending.timeout = absl::Seconds(1);
      co_return pending;
    }

    result_.outcome = *outcome;
    result_.status = *FindRolloutStatus(view, rollout_.app);
    if (unplaced) result_.status.message = *unplaced;
    if (outcome != Outcome::kSucceeded) KEELSON_AWAIT(output_.ReportRemaining(view));
    const bool is_ready = result_.status.step == model::RolloutStatus::Step::kReady ||
                          result_.status.step == model::RolloutStatus::Step::kFailed;
    // A request to stop some services does not depend on the others.
    const bool stops = rollout_.requested && !rollout_.requested->stopped_services.empty();
    if (outcome != Outcome::kSucceeded || !is_ready || stops) co_return Reached();

    KEELSON_AWAIT_VALUE(state, reachability->Check(view));
    if (state == ReachabilityWait::State::kUnreachable) {
      result_.outcome = Outcome::kUnreachable;
      result_.status.message = reachability->problem();
    }
    co_return ReachedIf(state != ReachabilityWait::State::kUndecided);
  }

  const Context& context_;
  const Rollout rollout_;
  const model::Millis began_at_ = context_.now();
  ClusterWatch watch_;
  TaskReporter reporter_;
  FailureOutput output_;
  PlacementWait placement_;
  RolloutResult result_;
};

}  // namespace

Future<RolloutResult> WaitForRollout(const Context& context, Rollout rollout) {
  DeploymentWait wait(context, std::move(rollout));
  KEELSON_AWAIT_VALUE(result, wait.AwaitRollout());
  if (result.outcome == RolloutResult::Outcome::kSucceeded) KEELSON_AWAIT_OK(wait.AwaitDrains());
  co_return std::move(result);
}

absl::Status DeploymentResult::Verdict() const {
  if (rollout.outcome == RolloutResult::Outcome::kSuperseded)
    return absl::AbortedError("another change has replaced this one");
  if (rollout.outcome == RolloutResult::Outcome::kDegraded)
    return absl::AbortedError(rollout.status.failing.begin()->second);
  if (rollout.outcome != RolloutResult::Outcome::kSucceeded)
    return absl::AbortedError(rollout.status.message);
  for (const model::RouteState& route : routes) {
    if (route.problem && route.problem->kind != model::RouteProblem::Kind::kWarning)
      return absl::AbortedError(route.url() + ": " + route.problem->message);
  }
  return copies.ok() ? configs : copies;
}

Future<DeploymentResult> WaitForDeployment(const Context& context, Rollout rollout,
                                           OnStep on_step) {
  DeploymentWait wait(context, std::move(rollout));
  KEELSON_AWAIT_VALUE(started, wait.AwaitRollout(on_step));
  DeploymentResult result{std::move(started)};
  if (!result.Verdict().ok()) co_return result;

  bool has_waited = false;
  const auto note = [&](const std::string& step) {
    has_waited = true;
    if (on_step) on_step(step);
  };
  KEELSON_AWAIT_RESULT(notices, wait.AwaitCopies(note));
  result.copies = notices.status();
  if (absl::IsFailedPrecondition(result.copies)) co_return result;
  if (!notices.ok()) co_return notices.status();
  result.notices = *std::move(notices);
  if (has_waited) {  // A conversion restarts the services.
    KEELSON_AWAIT_VALUE(restarted, wait.AwaitRollout());
    result.rollout = std::move(restarted);
    if (!result.Verdict().ok()) co_return result;
  }

  KEELSON_AWAIT_OK(wait.AwaitDrains());
  KEELSON_AWAIT_VALUE(routes, wait.AwaitRoutes(on_step));
  result.routes = std::move(routes);
  result.configs = wait.CheckConfigs();
  co_return result;
}

}  // namespace keelson::control
