#include "cluster/schedule/adoption.h"

#include <algorithm>
#include <utility>

#include "cluster/schedule/stranded.h"

namespace keelson::schedule {
namespace {

using model::Adoption;

Adoption AdoptionAt(const model::AppView& view) {
  if (!view.desired) return {.kind = Adoption::Kind::kWithoutDesiredState};
  return {Adoption::Kind::kAtDesiredState, view.desired->release, view.desired->attempt};
}

// A host that was down when the store was lost can report an exclusive container that runs on
// another host by now. It would wait for the lock for ever.
bool RunsElsewhere(const AppTask& task, const std::vector<AppTask>& all) {
  const auto runs = [](const AppTask& one) { return one.status != nullptr && one.status->running; };
  if (!task.allocation->spec->exclusive || runs(task)) return false;
  return std::any_of(all.begin(), all.end(), [&](const AppTask& other) {
    return runs(other) && other.allocation->slot == task.allocation->slot;
  });
}

}  // namespace

AppTasks::AppTasks(const model::ClusterView& cluster, const model::AppId& app,
                   const model::AppView& view) {
  const Adoption now = AdoptionAt(view);
  for (const auto* const entry : cluster.TasksOf(app)) {
    const auto& [id, task] = *entry;
    const auto host = cluster.hosts().find(id.host);
    const bool known = host != cluster.hosts().end();
    const bool live = known && host->second.live;
    const model::Allocation* allocation = task.allocation ? &*task.allocation : nullptr;
    if (allocation == nullptr) {
      if (!live || !task.status->orphan) continue;
      adopted_.push_back(*task.status->orphan);
      adopted_.back().adopted = now;
      allocation = &adopted_.back();
    }
    const model::TaskStatus* const status = task.status ? &*task.status : nullptr;
    const bool stranded = live && IsStranded(cluster, host->second, *allocation, status);
    const bool usable = known && (live || host->second.awaited) && !host->second.drained();
    const bool engine_down =
        live && host->second.info && model::HasFailed(host->second.info->conditions.engine);
    tasks_.push_back({.id = &id,
                      .allocation = allocation,
                      .status = status,
                      .live = live,
                      .stays = usable && !stranded,
                      .stranded = stranded,
                      .engine_down = engine_down,
                      .held = allocation->adopted == now});
  }
  for (AppTask& task : tasks_) task.removable = !task.held || RunsElsewhere(task, tasks_);
}

Decision AppTasks::Adopt() const {
  const Adoption settled{.kind = Adoption::Kind::kSettled};
  Decision decision;
  for (const model::Allocation& allocation : adopted_) {
    decision.actions.push_back({PutAllocation{allocation}, Cause::kAdopted});
  }
  for (const AppTask& task : tasks_) {
    if (!task.allocation->adopted || task.allocation->adopted == settled || task.held) continue;
    model::Allocation allocation = *task.allocation;
    allocation.adopted = settled;
    decision.actions.push_back({PutAllocation{std::move(allocation)}, Cause::kAdopted});
  }
  return decision;
}

}  // namespace keelson::schedule
