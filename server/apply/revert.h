// Gives all keys below a prefix the values that they had at an earlier revision.
//
// The changes are computed where the entry is applied, so no other write can come between the
// comparison and the change. They form one new revision; the history stays.
#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace keelson::v1 {
class Revert;
class RevertRequest;
class RevertResponse;
}  // namespace keelson::v1
namespace keelson::storage {
class ApplyBatch;
}

namespace keelson::server {

// These limits decide the result of an entry, so a change of them needs a new entry version.
inline constexpr int64_t kMaxRevertKeys = 100'000;    // that exist now or existed then
inline constexpr int64_t kMaxRevertBytes = 32 << 20;  // of changed keys and restored values

// Checks everything that needs no state. Refuses a prefix that overlaps /keelson/.
absl::Status ValidateRevert(const v1::RevertRequest& request);

// Returns an error if the caller may not attach keys to the lease.
using MayUseLease = absl::FunctionRef<absl::Status(int64_t lease)>;

// REQUIRES: an open request, which the caller aborts on an error.
absl::Status ApplyRevert(const v1::Revert& revert, MayUseLease may_use_lease,
                         storage::ApplyBatch& batch, v1::RevertResponse* response);

}  // namespace keelson::server
