// Stops all changes of a source for the benefit of one target, and allows them again.
#pragma once

#include <cstdint>
#include <vector>

#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

// The fence of a source for one target, as it was at some moment.
struct FenceState {
  bool is_up = false;
  v1::FollowRecord record;       // of Keelson
  std::vector<uint64_t> alarms;  // of etcd
  // OK, unless the source is fenced for another target, is no primary, or has an alarm.
  absl::Status obstacle;
};

absl::StatusOr<FenceState> ReadFence(Side& source, uint64_t target_id);

// Returns FailedPrecondition if a Keelson cluster cannot change its mode yet.
absl::Status CheckIsFinalized(Side& keelson);

// Raises a new fence, also if one is up, so that a delayed Unfence has no effect on it. `attempt`
// differs each time.
absl::StatusOr<FenceState> RaiseFence(Side& source, const v1::FollowNote& successor,
                                      uint64_t attempt);

// Removes the fence of `state`, and no later one.
absl::Status Unfence(Side& source, FenceState state);

}  // namespace keelson::kvctl::follow
