// Deletes the keys that match a pattern.
#pragma once

#include "absl/status/status.h"
#include "server/access/judge.h"
#include "server/apply/deleted_pairs.h"

namespace keelson::storage {
class ApplyBatch;
}

namespace keelson::server {

// A key for which the caller has no permission at all does not match. Any other matching key that
// the caller may not delete fails the request, which must then be aborted.
absl::Status DeleteMatching(const etcdserverpb::DeleteRangeRequest& request, const Judge& judge,
                            storage::ApplyBatch& batch, DeletedPairs* pairs);

}  // namespace keelson::server
