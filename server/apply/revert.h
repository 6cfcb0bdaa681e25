// Gives all keys below a prefix the values that they had at an earlier revision.
//
// The changes are computed where the entry is applied, so no other write can come between the
// comparison and the change. They form one new revision; the history stays.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace keelson::v1 {
class Revert;
class RevertRequest;
class RevertResponse;
}  // namespace keelson::v1
namespace keelson::storage {
class ApplyBatch;
class ReadView;
}  // namespace keelson::storage

namespace keelson::server {

// These limits decide the result of an entry, so a change of them needs a new entry version.
inline constexpr int64_t kMaxRevertKeys = 100'000;    // that exist now or existed then
inline constexpr int64_t kMaxRevertBytes = 32 << 20;  // of changed keys and restored values

// From this entry version on, a revert also restores the directories and TTLs of the v2 API.
inline constexpr uint32_t kV2RevertVersion = 7;

// Checks everything that needs no state. Refuses a prefix that overlaps /keelson/.
absl::Status ValidateRevert(const v1::RevertRequest& request);

// Returns an error if the caller may not attach keys to the lease.
using MayUseLease = absl::FunctionRef<absl::Status(int64_t lease)>;

// `version` is the cluster's. REQUIRES: an open request, which the caller aborts on an error.
absl::Status ApplyRevert(const v1::Revert& revert, uint32_t version, MayUseLease may_use_lease,
                         storage::ApplyBatch& batch, v1::RevertResponse* response);

// Fills `response` as a dry run, and returns the leases that the caller must be allowed to use.
// Before kV2RevertVersion, it refuses a revert that would damage a v2 tree. Any thread.
// REQUIRES: ValidateRevert has passed.
absl::StatusOr<std::vector<int64_t>> PreviewRevert(const v1::RevertRequest& request,
                                                   uint32_t version, const storage::ReadView& view,
                                                   v1::RevertResponse* response);

}  // namespace keelson::server
