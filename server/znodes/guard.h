// Protects the tree and the sessions from the writes of etcd's clients.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::v1 {
class LogEntry;
}

namespace keelson::server::zookeeper {

// Until the tree exists, the keys below its prefix are ordinary keys.
absl::StatusOr<bool> HasTree(storage::ApplyBatch& batch);

// PermissionDenied if `range` overlaps the keys of an existing tree.
absl::Status CheckOutsideTree(const storage::KeyRange& range, storage::ApplyBatch& batch);

// PermissionDenied if the entry could change the tree or use a session's lease, in any branch. A
// delete of exactly the whole prefix passes if no session is open. A delete by a pattern passes,
// because it checks each of its keys.
absl::Status CheckForeignWrite(const v1::LogEntry& entry, storage::ApplyBatch& batch);

}  // namespace keelson::server::zookeeper
