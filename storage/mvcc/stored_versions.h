// Reads versions from the files alone, without the write buffer. Any thread.
#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "storage/mvcc/rocks_db.h"
#include "storage/mvcc/version.h"

namespace keelson::storage {

class StoredVersions final : public UndoSource {
 public:
  explicit StoredVersions(const RocksDb& db) : db_(db) {}

  // Null if the key has no record.
  absl::StatusOr<VersionPtr> ReadLatest(std::string_view key) const;
  absl::StatusOr<VersionPtr> ReadUndo(Revision superseded_by, std::string_view key) const override;
  // Returns a copy of `version` that has its value. REQUIRES: it lacks the value.
  absl::StatusOr<VersionPtr> ReadValue(const Version& version) const;

  absl::Status Damaged(const char* what, Revision at, std::string_view key,
                       const char* problem) const;

 private:
  const RocksDb& db_;
};

}  // namespace keelson::storage
