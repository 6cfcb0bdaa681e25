// Finds containers to remove when a more important one fits on no host.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/schedule/placement.h"
#include "cluster/schedule/service.h"

namespace keelson::schedule {

struct Preemption {
  std::string host = {};
  std::vector<model::TaskId> victims = {};
};

// Returns the host on which a container of `service` fits after the fewest removals, and among
// those the least important. A victim belongs to another application, has a priority at least 10
// lower, and is a replica of a service that FreeServices() lists. `must` limits the search to one
// host.
//
// A caller that acts on the result calls `placement`: Remove() for each victim, then Add().
std::optional<Preemption> FindPreemption(const model::ClusterView& view, Placement& placement,
                                         const model::AppId& app, const Service& service,
                                         const std::optional<std::string>& must,
                                         const Placement::Replaced& replaced = {});

}  // namespace keelson::schedule
