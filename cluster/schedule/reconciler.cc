#include "cluster/schedule/reconciler.h"

#include <algorithm>
#include <utility>

#include "cluster/model/app_limits.h"
#include "cluster/model/confinement.h"
#include "cluster/schedule/admission.h"
#include "cluster/schedule/adoption.h"
#include "cluster/schedule/jobs.h"
#include "cluster/schedule/mutants.h"
#include "cluster/schedule/release_changes.h"
#include "cluster/schedule/replicas.h"
#include "cluster/schedule/rollout.h"

namespace keelson::schedule {
namespace {

// A decision without that record could remove containers, or start a second writer on a volume.
bool HasUnreadableRecord(const model::AppId& app, const model::AppView& view,
                         const model::ClusterView& cluster) {
  if (cluster.unreadable().empty()) return false;
  if (cluster.unreadable().contains(model::KeyFor<model::Confinement>({app.str()})) ||
      cluster.unreadable().contains(model::KeyFor<model::Claims>({app.str()})))
    return true;
  const auto tasks = cluster.TasksOf(app);
  return !view.unreadable.empty() || std::any_of(tasks.begin(), tasks.end(), [](const auto* task) {
    return task->second.unreadable;
  });
}

Decision RemoveApplication(const model::AppId& app, const model::AppView& view,
                           const model::ClusterView& cluster, const std::vector<AppTask>& tasks) {
  Decision decision;
  for (const AppTask& task : tasks) {
    if (!kMutantRemovedStays) Remove(task, Cause::kAppRemoved, &decision);
  }
  if (!tasks.empty()) return decision;
  // `kvctl down` waits for the status, so the status goes after the last container.
  for (const auto* const task : cluster.TasksOf(app)) {
    if (cluster.IsLive(task->first.host)) return decision;
  }
  for (const auto& [number, release] : view.releases) {
    decision.actions.push_back({DeleteRelease{app, number}, Cause::kAppRemoved});
  }
  for (const auto& [name, job] : view.jobs) {
    decision.actions.push_back({DeleteJob{{app, name}}, Cause::kAppRemoved});
  }
  decision.Append(ReleasePorts(app, cluster));
  if (view.status) decision.actions.push_back({DeleteRolloutStatus{app}, Cause::kAppRemoved});
  return decision;
}

// Changes no container. If the last good release still runs as a whole, it becomes the active one
// again, so that its containers are replaced when their host fails.
Decision RefuseRelease(const model::AppId& app, const model::AppView& view,
                       model::RolloutStatus status, bool has_good, const std::string& reason,
                       model::Millis now) {
  using State = model::RolloutStatus::Step;
  const State before = view.status ? view.status->step : State::kRolling;
  if (status.step == State::kRollingBack || status.step == State::kRolledBack) {
    status.step = State::kRollingBack;
    status.stuck = reason;
  } else {
    const bool good_runs = has_good && (before == State::kReady || before == State::kRolledBack);
    status.step = good_runs ? State::kRollingBack : State::kFailed;
    status.message = reason;
  }
  if (status.step != before) status.since = now;
  if (view.status == status) return {};
  return {.actions = {{PutRolloutStatus{app, std::move(status)}, Cause::kRolloutProgress}}};
}

// The store would refuse a larger status at every attempt.
void LimitStatus(const model::AppView& view, std::vector<Action>& actions) {
  for (auto action = actions.begin(); action != actions.end(); ++action) {
    auto* const put = std::get_if<PutRolloutStatus>(&action->change);
    if (put == nullptr) continue;
    if (!FitIntoRecord(&put->status, {}) || view.status == put->status) actions.erase(action);
    return;
  }
}

Decision RunApplication(const model::AppId& app, const model::AppView& view,
                        const model::ClusterView& cluster, const std::vector<AppTask>& tasks,
                        Placement& placement, PlanCache& plans, ClaimedAddresses& addresses,
                        model::Millis now) {
  Rollout rollout(app, view, placement.volumes(), now);
  const model::Release* const release = rollout.active_release();
  if (release == nullptr) return rollout.FailWithoutRelease();
  Admission admission(app, cluster, tasks, placement);
  std::optional<std::string> refusal = admission.Admit(*release);
  if (!refusal) refusal = StartByOlderClient(*release, rollout.good_release(), tasks);
  const model::Release* good = rollout.good_release();
  if (good != nullptr && (good == release ? refusal : admission.Admit(*good))) good = nullptr;
  if (refusal) return RefuseRelease(app, view, rollout.status(), good != nullptr, *refusal, now);
  const AddressInput for_addresses{app, cluster, tasks, &*view.desired, release, good};
  const ReleasePlan& plan = plans.PlanOf(app, *release);
  PortsResult ports = ReconcilePorts(app, cluster, *release, good, placement.ports());
  if (ports.depends_on_others) placement.CountQuestion();

  const SlotTable table = SortIntoSlots(app, view, plan, rollout.status(), tasks, placement);
  rollout.Observe(table, cluster);
  Placer placer(app, cluster, placement, plan, rollout.status(), now);
  placer.ChooseSharedHost(tasks, rollout.status());
  ReplicasResult replicas = ReconcileReplicas(
      {app, cluster, *view.desired, table, rollout, ports.conflicts, plan.number, now}, placer);
  rollout.Advance(table, replicas.failures, std::move(replicas.waiting));
  // The rollback was planned for the present containers, so the failed release changes no more.
  if (rollout.begins_rollback()) replicas.decision = {};
  // Jobs have no influence on the rollout's step.
  JobsResult jobs = ReconcileJobs(view, tasks, plan, admission, placer);

  Decision decision = admission.Publish();
  decision.Append(std::move(ports.decision));
  decision.Append(std::move(replicas.decision));
  decision.Append(std::move(jobs.decision));
  decision.Append(rollout.Publish(jobs.waiting));
  ReconcileAddresses(for_addresses, addresses, &decision);
  return decision;
}

}  // namespace

Decision Reconcile(const model::AppId& app, const model::ClusterView& cluster, Placement& placement,
                   PlanCache& plans, ClaimedAddresses& addresses, model::Millis now) {
  static const auto* const unknown = new model::AppView;
  const auto found = cluster.apps().find(app);
  const model::AppView& view = found != cluster.apps().end() ? found->second : *unknown;
  if (HasUnreadableRecord(app, view, cluster)) return {};
  const AppTasks tasks(cluster, app, view);
  Decision decision = tasks.Adopt();
  if (view.desired) {
    decision.Append(
        RunApplication(app, view, cluster, tasks.all(), placement, plans, addresses, now));
    LimitStatus(view, decision.actions);
    return decision;
  }
  decision.Append(Admission(app, cluster, tasks.all(), placement).Publish());
  decision.Append(RemoveApplication(app, view, cluster, tasks.all()));
  ReconcileAddresses({app, cluster, tasks.all()}, addresses, &decision);
  return decision;
}

Decision RepairEndpoints(const model::ClusterView& cluster) {
  Decision decision;
  for (const auto& [id, task] : cluster.tasks()) {
    if (task.unreadable || task.has_endpoint == task.allocation.has_value()) continue;
    if (task.allocation) {
      decision.actions.push_back({PutEndpoint{*task.allocation}, Cause::kRecordOutdated});
    } else {
      decision.actions.push_back({DeleteEndpoint{id}, Cause::kRecordOutdated});
    }
  }
  return decision;
}

}  // namespace keelson::schedule
