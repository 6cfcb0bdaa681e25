// Finds the containers on this host whose namespaces or volumes a new container shares.
#pragma once

#include <string>
#include <vector>

#include "cluster/agent/tasks/task_table.h"

namespace keelson::agent {

// Returns the id of the container whose network, PID or IPC namespace `allocation` joins. It is
// empty if there is none.
std::string NamespaceOwnerOf(const model::Allocation& allocation, const TaskTable& tasks);

// Returns `volumes_from` as the engine takes it: "CONTAINER" or "CONTAINER:ro". NotFound if a
// service has no container here yet.
absl::StatusOr<std::vector<std::string>> VolumesFromOf(const model::Allocation& allocation,
                                                       const TaskTable& tasks);

}  // namespace keelson::agent
