// Brings a Keelson cluster to the state of a snapshot of its source. The target may be empty, hold
// a part of an earlier copy, or be behind the source's compaction.
#pragma once

#include <memory>

#include "kvctl/follow/changes.h"
#include "kvctl/follow/keelson_target.h"
#include "kvctl/follow/users.h"

namespace keelson::kvctl::follow {

// Returns a watch that has begun before the snapshot. A target that is FOLLOWING stays so until the
// snapshot is here. REQUIRES: if the target is COPYING, no other command has its epoch.
absl::StatusOr<std::unique_ptr<Changes>> CopySnapshot(Side& source, UserReader& users,
                                                      KeelsonTarget& target);

}  // namespace keelson::kvctl::follow
