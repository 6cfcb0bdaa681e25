// Applies the writes of etcd's v2 API, and the end of their TTLs.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "proto/keelson/v2.pb.h"
#include "server/access/judge.h"
#include "server/seams/leases.h"
#include "storage/mvcc/apply_batch.h"
#include "storage/mvcc/attached_keys.h"

namespace keelson::server::v2 {

v1::V2Event::Action ActionOf(const v1::V2Write& write);

// The next three work in the open request of `batch`. An error in `result` has changed nothing.
absl::Status ApplyWrite(const v1::V2Write& write, int64_t time_ms, const Judge& judge,
                        const Leases& leases, storage::ApplyBatch& batch, v1::V2Result* result);

// Both do nothing for a lease that is not a node's TTL. `keys` are all keys of the lease.
// Reads an expiring directory, so that the batch counts its work before any lease ends.
absl::Status WeighExpiry(const storage::AttachedKeys& keys, storage::ApplyBatch& batch);
// Deletes the node, with all nodes below it, and records the event.
absl::Status Expire(const storage::AttachedKeys& keys, storage::ApplyBatch& batch);

}  // namespace keelson::server::v2
