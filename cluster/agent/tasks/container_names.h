// Passes a container's name on to its successor, and back if the successor is removed.
//
// The functions require that their reference parameters outlive the future.
#pragma once

#include "cluster/agent/tasks/task_table.h"

namespace keelson::agent {

enum class NameClaim {
  kFree,
  kOwn,  // the previous agent had requested the allocation's container just before it ended
};

// Frees the name for the allocation's container: a previous container is renamed to "NAME-ID".
// FailedPrecondition if a container that Keelson does not manage has the name.
client::Future<NameClaim> ClaimContainerName(client::EventLoop loop, engine::Link& link,
                                             TaskTable& tasks, const model::Allocation& allocation);

// Whether the task's container was renamed aside, and no other task has or needs its name.
bool ShouldRestoreName(const Task& task, const TaskTable& tasks);

// Returns the name to the container. If that fails, the container keeps its other name until the
// next resync. REQUIRES: the task is acting, and ShouldRestoreName holds.
client::Future<Done> RestoreName(engine::Link& link, TaskTable& tasks, model::AllocationId id);

}  // namespace keelson::agent
