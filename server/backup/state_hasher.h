// Hashes what a backup must preserve: keys with their history, leases, users and roles.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "proto/keelson/backup.pb.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

// Any thread, one at a time.
class StateHasher {
 public:
  explicit StateHasher(storage::ReadViewPtr view) : view_(std::move(view)) {}

  // Works for one slice, and returns whether hash() is complete.
  absl::StatusOr<bool> Step(const storage::SliceBudget& budget);
  const v1::StateHash& hash() const { return hash_; }

 private:
  enum class Stage { kKeys, kLeases, kUsersAndRoles, kDone };

  absl::Status StepKeys(const storage::SliceBudget& budget);
  absl::Status StepRecords(const storage::SliceBudget& budget);

  const storage::ReadViewPtr view_;
  Stage stage_ = Stage::kKeys;
  std::unique_ptr<storage::SlicedResult<storage::HashResult>> keys_;
  std::string next_record_;
  v1::StateHash hash_;
};

// Blocks until the whole state is hashed.
absl::StatusOr<v1::StateHash> HashState(storage::ReadViewPtr view);

}  // namespace keelson::server
