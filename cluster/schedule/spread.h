// `deploy.placement.preferences`: replicas spread evenly over the values of a host attribute.
#pragma once

#include <vector>

#include "cluster/schedule/service.h"
#include "cluster/schedule/usage_index.h"

namespace keelson::schedule {

// For each preference in turn, keeps only the hosts whose value has the fewest replicas. Only hosts
// with capacity compete, so a preference never leaves a container without a host.
void PreferLeastUsedValues(const UsageIndex& usage, const model::AppId& app, const Service& service,
                           const std::vector<model::TaskId>& replaced,
                           HostTable::Penalties* penalties);

}  // namespace keelson::schedule
