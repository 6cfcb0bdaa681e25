// The cluster that follows, as the feeder writes to it. Each call may be repeated.
#pragma once

#include <cstdint>

#include "kvctl/follow/changes.h"
#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

// An error is Aborted if another command has taken the target over.
class Target {
 public:
  virtual ~Target() = default;

  virtual Side& side() = 0;
  // The target has at least this revision.
  virtual int64_t revision() const = 0;
  virtual int64_t compact_revision() const = 0;

  // Ignores the revisions that the target has. DataLoss: the target differs from the source.
  virtual absl::Status Apply(Revisions revisions) = 0;
  // A lease that has ended at the source stays while it has keys here.
  virtual absl::Status SetLeases(const v1::FollowLeases& leases) = 0;
  virtual absl::Status SetUsers(const v1::FollowUsers& users, const Meanwhile& meanwhile) = 0;
  // REQUIRES: the target has that revision.
  virtual absl::Status Compact(int64_t revision) = 0;
  // Reports progress. The result numbers this beat.
  virtual absl::StatusOr<v1::FollowResult> Beat(const v1::FollowBeat& beat) = 0;
  // The source has just shown that it is the primary.
  virtual void OnSourceConfirmed() {}
};

// Says that the two sides have different histories, and what to do.
inline absl::Status Diverged(const std::string& evidence) {
  return absl::DataLossError(
      "the target differs from the source: " + evidence +
      ". Either side may have been restored from a backup, or written to by mistake. Replace the "
      "target with a new cluster, and follow again");
}

}  // namespace keelson::kvctl::follow
