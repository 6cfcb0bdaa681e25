// A task with an allocation, as the controllers of one application see it.
#pragma once

#include "cluster/model/cluster_view.h"
#include "cluster/schedule/action.h"

namespace keelson::schedule {

// The reason of a slot between the removal of one container and the placement of the next.
inline constexpr char kWaitsForOldContainer[] = "waiting for the old container to stop";

struct AppTask {
  const model::TaskId* id = nullptr;
  const model::Allocation* allocation = nullptr;
  const model::TaskStatus* status = nullptr;  // Null until the agent reports.
  bool live = false;                          // Its host is up.
  bool stays = false;                         // Its host is up or awaited, and it need not leave.
  bool stranded = false;                      // It has to leave its host, which is live but broken.
  bool engine_down = false;                   // The engine of its host does not respond.
  // It was adopted, and the desired state has not changed since: it counts as current.
  bool held = false;
  bool removable = true;     // False for a held task, unless it duplicates an exclusive one.
  bool left_behind = false;  // A service of `x-placement.with` has left its host.

  bool has_container() const { return status != nullptr && !status->container.empty(); }
  bool ready() const { return status != nullptr && status->ready(); }
  bool refused() const { return status != nullptr && status->refused(); }
  bool complete() const { return status != nullptr && status->phase == model::Phase::kComplete; }
  bool failed() const {
    return status != nullptr && (status->phase == model::Phase::kFailed || status->failing());
  }
};

// Adds the deletion of the task's allocation, if the task is removable.
inline void Remove(const AppTask& task, Cause cause, Decision* decision) {
  if (task.removable) decision->actions.push_back({DeleteAllocation{*task.id}, cause});
}

}  // namespace keelson::schedule
