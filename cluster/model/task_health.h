// What the conditions that hosts publish mean for the tasks on them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

// A fault outside a container that affects it.
struct TaskProblem {
  std::string message = {};  // A whole sentence that names the host.
  Millis since = 0;
  // Some clients cannot reach the container, so it does not count as ready whatever it reports.
  bool unreachable = false;
  friend bool operator==(const TaskProblem&, const TaskProblem&) = default;
};

// Returns the worst problem. A task that is stopped, complete or on a lost host has none.
std::optional<TaskProblem> ProblemOf(const ClusterView& view, const Allocation& allocation);

// Whether the task's container is ready, its host is live, and clients can reach it.
bool IsServing(const ClusterView& view, const TaskId& id, const Task& task);

// Returns a volume on shared storage that the container writes to without an exclusive lock. Such a
// container has no successor on another host while it may still run, or be restarted by its engine.
std::optional<std::string> UnfencedSharedVolumeOf(const Allocation& allocation);

}  // namespace keelson::model
