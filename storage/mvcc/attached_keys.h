// The keys of a lease that ends. Only the first few are in memory: the others are read from the
// batch page by page, and lack those that it has deleted by then.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/mvcc/apply_batch.h"

namespace keelson::storage {

class AttachedKeys {
 public:
  // `batch` outlives the result.
  static absl::StatusOr<AttachedKeys> Read(int64_t lease, ApplyBatch& batch);

  // Ascending, and empty only if the lease has no keys.
  std::span<const std::string> first_keys() const { return first_keys_; }
  absl::StatusOr<std::optional<std::string>> LowerBound(std::string_view from) const;
  // Ascending, until `visit` returns an error. It may delete keys.
  absl::Status ForEach(absl::FunctionRef<absl::Status(const std::string& key)> visit) const;

 private:
  AttachedKeys(int64_t lease, ApplyBatch* batch, std::vector<std::string> first_keys)
      : lease_(lease), batch_(batch), first_keys_(std::move(first_keys)) {}

  int64_t lease_;
  ApplyBatch* batch_;
  std::vector<std::string> first_keys_;
};

}  // namespace keelson::storage
