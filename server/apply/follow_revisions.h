// Repeats the revisions of another cluster, under their own numbers.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace keelson::v1 {
class FollowPart;
class FollowResult;
class FollowRevision;
class FollowRevisions;
}  // namespace keelson::v1
namespace keelson::storage {
class ApplyBatch;
}

namespace keelson::server {

class LeaseBook;

// Leaves room for a forced promotion and for all later writes.
inline constexpr int64_t kMaxCopiedRevision = int64_t{1} << 62;

// Raises the store to `revision`, if it is lower, and compacts it there. REQUIRES: an open request
// that has changed no key.
void SkipTo(int64_t revision, storage::ApplyBatch& batch);

// Each call begins and ends with an open request. A revision that does not fit is no error, because
// those before it stay; `result` names it.
class RevisionCopier {
 public:
  // Only a cluster that `is_copying` takes compacted revisions.
  RevisionCopier(LeaseBook& leases, storage::ApplyBatch& batch, bool is_copying,
                 v1::FollowResult* result)
      : leases_(leases), batch_(batch), is_copying_(is_copying), result_(result) {}

  absl::Status Copy(const v1::FollowRevisions& revisions) const;
  absl::Status CopyPart(const v1::FollowPart& part) const;

 private:
  absl::Status Weigh(const v1::FollowRevisions& revisions) const;
  // Returns whether the revision fits.
  absl::StatusOr<bool> CopyEvents(const v1::FollowRevision& revision) const;

  LeaseBook& leases_;
  storage::ApplyBatch& batch_;
  const bool is_copying_;
  v1::FollowResult* const result_;
};

}  // namespace keelson::server
