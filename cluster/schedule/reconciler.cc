#include "cluster/schedule/reconciler.h"

#include <algorithm>
#include <utility>

#include "cluster/schedule/adoption.h"
#include "cluster/schedule/jobs.h"
#include "cluster/schedule/mutants.h"
#include "cluster/schedule/replicas.h"
#include "cluster/schedule/rollout.h"

namespace keelson::schedule {
namespace {

// A decision without that record could remove containers, or start a second writer on a volume.
bool HasUnreadableRecord(const model::AppId& app, const model::AppView& view,
                         const model::ClusterView& cluster) {
  if (cluster.unreadable().empty()) return false;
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

Decision RunApplication(const model::AppId& app, const model::AppView& view,
                        const model::ClusterView& cluster, const std::vector<AppTask>& tasks,
                        Placement& placement, PlanCache& plans, ClaimedAddresses& addresses,
                        model::Millis now) {
  Rollout rollout(app, view, placement.volumes(), now);
  const model::Release* const release = rollout.active_release();
  if (release == nullptr) return rollout.FailWithoutRelease();
  const AddressInput for_addresses{
      app, cluster, tasks, &*view.desired, release, rollout.good_release()};
  const ReleasePlan& plan = plans.PlanOf(app, *release);
  PortsResult ports =
      ReconcilePorts(app, cluster, *release, rollout.good_release(), placement.ports());
  if (ports.depends_on_others) placement.CountQuestion();

  const SlotTable table = SortIntoSlots(app, view, plan, rollout.status(), tasks, placement);
  rollout.Observe(table);
  Placer placer(app, cluster, placement, plan, rollout.status(), now);
  placer.ChooseSharedHost(tasks, rollout.status());
  ReplicasResult replicas = ReconcileReplicas(
      {app, cluster, *view.desired, table, rollout, ports.conflicts, plan.number, now}, placer);
  rollout.Advance(table, replicas.failures, std::move(replicas.waiting));
  // The rollback was planned for the present containers, so the failed release changes no more.
  if (rollout.begins_rollback()) replicas.decision = {};
  // Jobs have no influence on the rollout's step.
  JobsResult jobs = ReconcileJobs(view, tasks, placer);

  Decision decision = std::move(ports.decision);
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
    return decision;
  }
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
