// Stops and removes containers. Both functions require that the task is acting, and that their
// reference parameters outlive the future.
#pragma once

#include <functional>
#include <string>

#include "cluster/agent/agent_log.h"
#include "cluster/agent/tasks/task_table.h"

namespace keelson::agent {

// Becomes ready once no host sends new connections to the container at `address`.
using Drain = std::function<client::Future<Done>(const std::string& address)>;

// Drains the container, runs its pre_stop hooks, and stops it. A failure of the first two is logged
// and does not prevent the stop. REQUIRES: the task has a container.
client::Future<Done> StopContainer(engine::Link& link, TaskTable& tasks, model::AllocationId id,
                                   const Drain& drain, const AgentLog& log);

// Removes the task's container, if it has one, even if it runs. Volumes stay.
client::Future<Done> RemoveContainer(engine::Link& link, TaskTable& tasks, model::AllocationId id);

}  // namespace keelson::agent
