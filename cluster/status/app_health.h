// Counts the replicas of an application that serve.
#pragma once

#include <cstdint>

#include "cluster/model/cluster_view.h"

namespace keelson::status {

struct ApplicationHealth {
  // Slots that should have a serving container, with or without a task. Jobs do not count.
  uint64_t expected = 0;
  uint64_t serving = 0;
  uint64_t completed = 0;  // tasks that have exited with code 0
  uint64_t stopped = 0;    // tasks that were stopped on request

  bool degraded() const { return serving < expected; }
};

ApplicationHealth HealthOf(const model::ClusterView& view, const model::AppId& app);

}  // namespace keelson::status
