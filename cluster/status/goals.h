// Decides whether a change is complete. control::ClusterWatch waits for such a goal.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cluster/model/cluster_view.h"

namespace keelson::status {

struct Reached {
  friend bool operator==(const Reached&, const Reached&) = default;
};

struct UnderWay {
  std::vector<std::string> steps = {};  // Sentences for the user.
  int64_t progress = 0;                 // Any number that changes when the work advances.
  // The wait ends with `error` once all fields have stayed the same for this long.
  absl::Duration timeout = absl::InfiniteDuration();
  absl::Status error = absl::DeadlineExceededError("the change makes no progress");
  friend bool operator==(const UnderWay&, const UnderWay&) = default;
};

// The goal will not be reached without a user. A healthy slow start never blocks.
struct Blocked {
  absl::Status error = {};
  absl::Duration grace = {};  // The time that the cause gets to pass.
  friend bool operator==(const Blocked&, const Blocked&) = default;
};

using GoalState = std::variant<Reached, UnderWay, Blocked>;

inline GoalState ReachedIf(bool holds) { return holds ? GoalState(Reached()) : UnderWay(); }

// The service of each container that a drain has yet to move.
std::vector<model::ServiceId> RemainingOn(const model::ClusterView& view, const std::string& host);
// Blocks with Aborted.
GoalState Drained(const model::ClusterView& view, const std::string& host, model::Millis now);

GoalState Removed(const model::ClusterView& view, const model::AppId& app);

// The volumes have the desired copies and size, and a conversion has discarded the old copies.
GoalState Mirrored(const model::ClusterView& view, const model::AppId& app);

}  // namespace keelson::status
