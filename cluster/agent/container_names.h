// Passes a container's name on to its successor, and back if the successor is removed.
//
// The functions require that their reference parameters outlive the future.
#pragma once

#include <optional>
#include <string>

#include "cluster/agent/task_table.h"

namespace keelson::agent {

// Yields the container that has `name`, if there is one. If that container is being removed, waits
// for the removal: Docker 20.10 lists a container for ever if it is renamed meanwhile.
client::Future<std::optional<engine::Container>> FindNameHolder(client::EventLoop loop,
                                                                engine::Link& link,
                                                                TaskTable& tasks, std::string name);

// Renames `holder` to "NAME-ID". Its removal does not begin before that has ended.
// REQUIRES: FindNameHolder has yielded `holder` in this turn of the loop.
client::Future<Done> RenameAside(engine::Link& link, TaskTable& tasks, engine::Container holder);

// Whether the task's container was renamed aside, and no other task has or needs its name.
bool ShouldRestoreName(const Task& task, const TaskTable& tasks);

// Reverses RenameAside. If that fails, the container keeps running under its other name until the
// next resync. REQUIRES: the task is acting, and ShouldRestoreName holds.
client::Future<Done> RestoreName(engine::Link& link, TaskTable& tasks, model::AllocationId id);

}  // namespace keelson::agent
