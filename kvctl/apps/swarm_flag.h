// --swarm of `up` and `plan`.
#pragma once

#include "cluster/control/deploy/swarm.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

FlagSpec SwarmFlag();

// Refuses the flag until the cluster's upgrade is finalized.
absl::StatusOr<control::SwarmChoice> SwarmChoiceOf(const Session& session);

}  // namespace keelson::kvctl
