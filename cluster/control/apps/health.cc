#include "cluster/control/apps/health.h"

#include <map>
#include <string>
#include <utility>

#include "cluster/control/cluster_reader.h"

namespace keelson::control {
namespace {

struct SlotHealth {
  bool serves = false;
  bool is_done = false;  // complete or stopped
  std::optional<model::TaskProblem> problem = {};
};
// A global service has one slot on each host. For other services the host is empty.
using SlotHealths = std::map<std::pair<SlotId, std::string>, SlotHealth>;

void AddSlotsWithoutTask(const model::ClusterView& view, const AppId& app, SlotHealths& slots) {
  const model::RolloutStatus* const status = FindRolloutStatus(view, app);
  if (status == nullptr) return;
  for (const model::Waiting& waiting : status->waiting) {
    const SlotId slot{{app, waiting.service}, waiting.slot};
    if (!slot.is_global() && !view.apps().at(app).jobs.contains(waiting.service))
      slots.try_emplace({slot, ""});
  }
}

}  // namespace

ApplicationHealth HealthOf(const model::ClusterView& view, const AppId& app) {
  ApplicationHealth health;
  SlotHealths slots;
  for (const auto* const entry : view.TasksOf(app)) {
    const auto& [id, task] = *entry;
    if (!task.allocation) continue;
    const model::Allocation& allocation = *task.allocation;
    const bool is_complete = task.status && task.status->phase == model::Phase::kComplete;
    health.completed += is_complete ? 1 : 0;
    health.stopped += !is_complete && allocation.stopped ? 1 : 0;
    if (allocation.is_job()) continue;
    SlotHealth& slot = slots[{allocation.slot, allocation.slot.is_global() ? id.host : ""}];
    slot.is_done |= is_complete || allocation.stopped;
    slot.serves |= model::IsServing(view, id, task);
    if (!slot.serves && !slot.problem) slot.problem = model::ProblemOf(view, allocation);
  }
  AddSlotsWithoutTask(view, app, slots);
  for (const auto& [key, slot] : slots) {
    if (slot.is_done) continue;
    ++health.expected;
    health.serving += slot.serves ? 1 : 0;
    if (!slot.serves && !health.problem) health.problem = slot.problem;
  }
  return health;
}

}  // namespace keelson::control
