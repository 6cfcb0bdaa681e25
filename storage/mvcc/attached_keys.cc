#include "storage/mvcc/attached_keys.h"

#include <algorithm>

#include "base/try.h"

namespace keelson::storage {
namespace {

// A constant, so that all members see the same keys.
constexpr size_t kAttachedPage = 128;

}  // namespace

absl::StatusOr<AttachedKeys> AttachedKeys::Read(int64_t lease, ApplyBatch& batch) {
  KEELSON_TRY_VALUE(keys, batch.LeaseKeys(lease, {}, kAttachedPage));
  return AttachedKeys(lease, &batch, std::move(keys));
}

absl::StatusOr<std::optional<std::string>> AttachedKeys::LowerBound(std::string_view from) const {
  const auto key = std::lower_bound(first_keys_.begin(), first_keys_.end(), from);
  if (key != first_keys_.end()) return *key;
  if (first_keys_.size() < kAttachedPage) return std::nullopt;
  return batch_->NextLeaseKey(lease_, from);
}

absl::Status AttachedKeys::ForEach(
    absl::FunctionRef<absl::Status(const std::string&)> visit) const {
  std::vector<std::string> later;
  for (std::span<const std::string> page = first_keys_;; page = later) {
    for (const std::string& key : page) KEELSON_TRY(visit(key));
    if (page.size() < kAttachedPage) return absl::OkStatus();
    KEELSON_TRY_VALUE(next, batch_->LeaseKeys(lease_, page.back() + '\0', kAttachedPage));
    later = std::move(next);
  }
}

}  // namespace keelson::storage
