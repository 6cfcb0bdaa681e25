// Whether an application serves, as far as its tasks and their hosts report.
#pragma once

#include <cstdint>
#include <optional>

#include "cluster/control/context.h"
#include "cluster/model/task_health.h"

namespace keelson::control {

struct ApplicationHealth {
  // Slots that should have a serving container, with or without a task. Jobs do not count.
  uint64_t expected = 0;
  uint64_t serving = 0;
  uint64_t completed = 0;                          // tasks that have exited with code 0
  uint64_t stopped = 0;                            // tasks that were stopped on request
  std::optional<model::TaskProblem> problem = {};  // of a slot that does not serve, if one is known

  bool degraded() const { return serving < expected; }
};

ApplicationHealth HealthOf(const model::ClusterView& view, const AppId& app);

}  // namespace keelson::control
