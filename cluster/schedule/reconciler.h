// Runs the controllers of one application in their order: adoption, rollout, ports, replicas with
// placement, jobs. README.md describes each.
#pragma once

#include "cluster/model/cluster_view.h"
#include "cluster/schedule/action.h"
#include "cluster/schedule/addresses.h"
#include "cluster/schedule/placement.h"
#include "cluster/schedule/release_plan.h"

namespace keelson::schedule {

// The same view and time give the same decision. `placement` learns of the containers placed.
Decision Reconcile(const model::AppId& app, const model::ClusterView& cluster, Placement& placement,
                   PlanCache& plans, ClaimedAddresses& addresses, model::Millis now);

// Writes the endpoints that allocations lack, and deletes those without an allocation. A new
// scheduler leader runs this once.
Decision RepairEndpoints(const model::ClusterView& cluster);

}  // namespace keelson::schedule
