// The leases in the store: their records, and what their end deletes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"

namespace keelson::v1 {
class LeaseCheckpoint;
class LeaseExpire;
}  // namespace keelson::v1
namespace keelson::storage {
class ApplyBatch;
class AttachedKeys;
}  // namespace keelson::storage

namespace keelson::server {

class ClusterFacts;

// A change of the granted leases, told to whoever keeps their deadlines once the batch committed.
struct LeaseChange {
  int64_t id = 0;
  int64_t ttl_seconds = 0;  // 0: revoked
  // Set: the lease was there before, and so much is left of it; 0: all of its TTL again.
  std::optional<int64_t> remaining_seconds = {};
};

// Each call works in the open request of `batch`.
class LeaseBook {
 public:
  // `facts` outlives it.
  explicit LeaseBook(const ClusterFacts* facts) : facts_(facts) {}

  absl::Status Grant(int64_t id, int64_t ttl, storage::ApplyBatch& batch);
  absl::Status Revoke(int64_t id, storage::ApplyBatch& batch);
  // Grants the lease, or gives an existing one this TTL, all of it.
  absl::Status Set(int64_t id, int64_t ttl, storage::ApplyBatch& batch);
  absl::Status Checkpoint(const v1::LeaseCheckpoint& checkpoint, storage::ApplyBatch& batch);
  // Makes a revision for each lease, and lifts the batch's limit of work before the first one.
  absl::Status Expire(const v1::LeaseExpire& expire, storage::ApplyBatch& batch);

  size_t change_count() const { return changes_.size(); }
  // Forgets the changes of an aborted request.
  void KeepChanges(size_t count) { changes_.resize(count); }
  // The changes since the last call, in order.
  std::vector<LeaseChange> TakeChanges() { return std::move(changes_); }

 private:
  // The lease exists; `keys` are all that are attached to it.
  absl::Status End(int64_t id, const storage::AttachedKeys& keys, storage::ApplyBatch& batch);
  // Reads what End will delete, so that the batch counts the work.
  absl::Status Weigh(int64_t id, const storage::AttachedKeys& keys,
                     storage::ApplyBatch& batch) const;
  bool HasOtherProtocols() const;

  const ClusterFacts* facts_;
  std::vector<LeaseChange> changes_;
};

// A lease record of the store is its TTL, and behind a blank what is left of it where the log says
// so; decimal. 0 for what is not there or can't be read.
int64_t LeaseRecordTtl(std::string_view record);
int64_t LeaseRecordRemaining(std::string_view record);

}  // namespace keelson::server
