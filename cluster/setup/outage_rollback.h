// The first phase of a rollback if the store has no quorum. It needs only SSH.
#pragma once

#include "cluster/setup/upgrade.h"

namespace keelson::setup {

// Gives all reachable members their former kvd at once, and waits for the quorum. `outage` is the
// error of the store; it is returned if a member has a quorum after all. Blocks.
//
// Only the store knows whether the upgrade is finalized. The former kvd then refuses the data, and
// the members get the later one back.
absl::StatusOr<Rollback> RollBackMembersInOutage(const Context& context,
                                                 const client::Client& client,
                                                 const UpgradeRequest& request,
                                                 const absl::Status& outage);

}  // namespace keelson::setup
