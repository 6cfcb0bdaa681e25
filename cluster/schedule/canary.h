// Holds the rollout of a service with `x-canary` until cluster/ingress has judged the new release.
#pragma once

#include <optional>
#include <string>

#include "cluster/schedule/slots.h"

namespace keelson::schedule {

// One new container runs, and all old ones stay.
struct CanaryHold {
  std::string reason = {};
  bool failed = false;
  bool placed = false;  // The new container has its allocation.
};

std::optional<CanaryHold> CanaryHoldOf(const model::AppId& app, const ServiceSlots& service,
                                       const model::ClusterView& cluster,
                                       const model::RolloutStatus& rollout);

}  // namespace keelson::schedule
