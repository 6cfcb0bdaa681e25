// Finds the containers on this host whose namespaces or volumes another container shares.
#pragma once

#include <string>
#include <vector>

#include "cluster/agent/tasks/task_table.h"

namespace keelson::agent {

// Returns the id of the container whose network, PID or IPC namespace `allocation` joins. It is
// empty if there is none.
std::string NamespaceOwnerOf(const model::Allocation& allocation, const TaskTable& tasks);

// Returns the task whose network the container of `task` has joined, or null.
const Task* NetworkOwnerOf(const Task& task, const TaskTable& tasks);

SharedNetwork SharedNetworkOf(const Task& task, const TaskTable& tasks);

// Whether the container has exited after a restart of its network's owner had cut it off. An agent
// that ends in the middle of the repair leaves such a container behind.
bool ExitedWithoutNetwork(const Task& task, const TaskTable& tasks);

// Returns `volumes_from` as the engine takes it: "CONTAINER" or "CONTAINER:ro". NotFound if a
// service has no container here yet.
absl::StatusOr<std::vector<std::string>> VolumesFromOf(const model::Allocation& allocation,
                                                       const TaskTable& tasks);

}  // namespace keelson::agent
