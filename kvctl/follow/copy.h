// Brings a Keelson cluster to the state of a snapshot of its source. The target may be empty, hold
// a part of an earlier copy, or be behind the source's compaction.
#pragma once

#include <memory>

#include "kvctl/follow/changes.h"
#include "kvctl/follow/keelson_target.h"
#include "kvctl/follow/users.h"

namespace keelson::kvctl::follow {

// Whether a member of the target has the alarm NOSPACE.
absl::StatusOr<bool> IsFull(Side& target);

// Returns a watch that has begun before the snapshot. A target that is FOLLOWING stays so until the
// snapshot is here. `has_missed_compaction`: the target is complete up to its revision.
// REQUIRES: if the target is COPYING, no other command has its epoch.
absl::StatusOr<std::unique_ptr<Changes>> CopySnapshot(Side& source, UserReader& users,
                                                      KeelsonTarget& target,
                                                      bool has_missed_compaction);

}  // namespace keelson::kvctl::follow
