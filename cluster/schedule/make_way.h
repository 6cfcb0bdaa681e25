// Containers that have to go because a more important one fits nowhere.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/schedule/placement.h"
#include "cluster/schedule/service.h"

namespace keelson::schedule {

struct Way {
  std::string host = {};  // "": there is none
  std::vector<model::ContainerName> leaving = {};
};

// Where a container of `service` would have room if others went: as few as possible, and of those
// the least important. Each is at least 10 less important than the service and of another
// application; none keeps data on its host, is one for each host, has to be beside others, or is a
// program that runs once. `must`: if not empty, the only host.
//
// Whoever follows it tells `placement`: Remove() for each that leaves, then Add().
Way WayFor(const model::ClusterView& view, Placement& placement, const std::string& app,
           const Service& service, const std::string& must,
           const Placement::Replaced& replaced = {});

}  // namespace keelson::schedule
