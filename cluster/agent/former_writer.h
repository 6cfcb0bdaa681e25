// Keeps two containers from writing to the same data, whatever the scheduler has allocated.
#pragma once

#include <optional>
#include <string>

#include "cluster/agent/task_table.h"

namespace keelson::agent {

// Returns the name of a container that must stop before `container` starts: one that writes to the
// same data, and is on its way out or has the same slot. Other replicas of the same service share
// their data on purpose.
std::optional<std::string> FormerWriterOf(const model::Allocation& allocation,
                                          const engine::Container& container,
                                          const TaskTable& tasks);

}  // namespace keelson::agent
