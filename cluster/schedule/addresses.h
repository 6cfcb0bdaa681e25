// The addresses controller. A service keeps one address from its first release until neither a
// container nor a release that may still run has the service.
//
// The search for a free number starts at a hash of the service's name. A decision that is repeated,
// and a service that returns after `down`, therefore get the same number unless another service has
// taken it. Each allocation also carries the number, so that orphans bring it back to a store that
// was restored or reset.
#pragma once

#include <set>
#include <vector>

#include "cluster/schedule/action.h"
#include "cluster/schedule/app_task.h"

namespace keelson::schedule {

// Numbers up to kLastInRange lie in the cluster's range, and are handed out first.
inline constexpr model::AddressNumber kLastInRange = 254;
inline constexpr model::AddressNumber kFirstOverflow = 256;
inline constexpr model::AddressNumber kLastOverflow = 65534;

// The numbers that the present decision is about to write.
using ClaimedAddresses = std::set<model::AddressNumber>;

struct AddressInput {
  const model::AppId& app;
  const model::ClusterView& cluster;
  const std::vector<AppTask>& tasks;
  // All are null for an application that is being removed. `good` is the last ready release.
  const model::DesiredState* desired = nullptr;
  const model::Release* active = nullptr;
  const model::Release* good = nullptr;
};

// Puts the changes of the application's address records in front of the actions of `decision`, and
// enters the numbers into the allocations that `decision` writes.
void ReconcileAddresses(const AddressInput& input, ClaimedAddresses& claimed, Decision* decision);

}  // namespace keelson::schedule
