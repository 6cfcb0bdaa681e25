// `kvctl follow`: lets the target follow the source, through all failures that pass.
#pragma once

#include "kvctl/follow/compare.h"
#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

// Identifies both sides, and refuses a pair that cannot follow.
absl::Status CheckPair(Side& source, Side& target);

// If a switch has changed the target's mode since `epoch`, the sides may differ for that reason,
// and the source's addresses may lead to the target. Returns Aborted then, and otherwise `error`.
absl::Status UnlessSwitched(Side& target, uint64_t epoch, const absl::Status& error);

// Compares all keys of a target that follows.
absl::StatusOr<Comparison> Verify(Side& source, Side& target);

enum class FollowEnd { kInterrupted, kPromoted };

// With `awaits_target`, a target that does not respond yet is no error: the user is restoring it.
absl::StatusOr<FollowEnd> Follow(Side& source, Side& target, bool awaits_target = false);

}  // namespace keelson::kvctl::follow
