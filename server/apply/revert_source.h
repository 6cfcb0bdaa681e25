// The state that a revert reads: the batch of its entry, or a view for a dry run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/mvcc/types.h"

namespace keelson::server {

// A revision of 0 means the present.
class RevertSource {
 public:
  virtual ~RevertSource() = default;

  virtual absl::StatusOr<storage::KeyValuePtr> Get(std::string_view key, int64_t revision) = 0;
  // Returns fewer than `limit` pairs only at the end of the range.
  virtual absl::StatusOr<std::vector<storage::KeyValuePtr>> Range(const storage::KeyRange& range,
                                                                  int64_t revision,
                                                                  size_t limit) = 0;
  // Returns whether the lease exists, or an error if the caller may not attach keys to it.
  virtual absl::StatusOr<bool> UseLease(int64_t lease) = 0;
};

absl::Status RevertTooLarge(const std::string& excess);

// Calls `visit` in key order for each key whose version at `revision` is not its present one. A
// pair is null if the key did not exist.
using ChangedKeyVisitor = absl::FunctionRef<absl::Status(const storage::KeyValuePtr& then,
                                                         const storage::KeyValuePtr& now)>;
absl::Status VisitChangedKeys(RevertSource& source, const std::string& prefix, int64_t revision,
                              ChangedKeyVisitor visit);

}  // namespace keelson::server
