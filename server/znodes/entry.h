// Applies the log entries of ZooKeeper's clients, and the end of their sessions.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "proto/keelson/zookeeper.pb.h"
#include "server/seams/leases.h"
#include "storage/mvcc/apply_batch.h"
#include "storage/mvcc/attached_keys.h"

namespace keelson::server::zookeeper {

// The proposer keeps an entry with several writes or paths within these limits. Such an entry makes
// several revisions and cannot be taken back halfway, so it has no limit of work in the batch.
inline constexpr size_t kMaxEntryOperations = 200;
inline constexpr size_t kMaxEntryBytes = 256 << 10;

// `result` is null if nobody waits for it. A request of the batch is open before and after the
// call.
absl::Status ApplyEntry(const v1::ZooKeeperEntry& entry, int64_t time_ms, const Leases& leases,
                        storage::ApplyBatch& batch, v1::ZooKeeperResult* result);

// Both do nothing for a lease that is not a session. `keys` are all keys of the lease, ascending.
// Reads the session's nodes, so that the batch counts their work before any lease ends.
absl::Status WeighSession(int64_t lease, const storage::AttachedKeys& keys,
                          storage::ApplyBatch& batch);
// Deletes the session's record and its ephemeral nodes.
absl::Status EndSession(int64_t lease, const storage::AttachedKeys& keys,
                        storage::ApplyBatch& batch);

}  // namespace keelson::server::zookeeper
