#include "storage/mvcc/record_layer.h"

#include <algorithm>
#include <iterator>

#include "base/try.h"

namespace keelson::storage {

void RecordLayer::Set(Family family, std::string_view key, std::optional<std::string> value) {
  bytes_ += key.size() + (value ? value->size() : 0);
  const std::lock_guard lock(mutex_);
  records_->at(family)[std::string(key)].push_back({++writes_, std::move(value)});
}

BufferedRecord RecordLayer::AsOf(const Writes& all, uint64_t writes) {
  const auto* const later = std::partition_point(
      all.begin(), all.end(), [writes](const Write& one) { return one.number <= writes; });
  if (later == all.begin()) return {};
  return {.is_written = true, .value = std::prev(later)->value};
}

absl::StatusOr<BufferedRecord> RecordLayer::Find(Family family, std::string_view key,
                                                 uint64_t writes) const {
  const std::lock_guard lock(mutex_);
  KEELSON_TRY(expiry_);
  const auto found = records_->at(family).find(key);
  return found == records_->at(family).end() ? BufferedRecord() : AsOf(found->second, writes);
}

absl::Status RecordLayer::List(Family family, const KeyRange& range, uint64_t writes, size_t limit,
                               std::vector<BufferedRecord>* out) const {
  const std::lock_guard lock(mutex_);
  auto record = records_->at(family).lower_bound(range.begin);
  for (; limit > 0 && record != records_->at(family).end(); --limit, ++record) {
    if (!range.Contains(record->first)) break;
    out->emplace_back(AsOf(record->second, writes)).key = record->first;
  }
  return expiry_;
}

absl::Status RecordLayer::ForEach(Family family, RecordSink visit) const {
  for (const auto& [key, all] : records_->at(family)) KEELSON_TRY(visit(key, all.back().value));
  return absl::OkStatus();
}

RecordLayer::Below RecordLayer::below() const {
  const std::lock_guard lock(mutex_);
  return below_;
}

void RecordLayer::Rebase(SnapshotPtr files) {
  Below other{nullptr, std::move(files)};
  const std::lock_guard lock(mutex_);
  std::swap(below_, other);
}

SnapshotPtr RecordLayer::flushed() const {
  const std::lock_guard lock(mutex_);
  return flushed_;
}

void RecordLayer::SetFlushed(SnapshotPtr files) {
  const std::lock_guard lock(mutex_);
  flushed_ = std::move(files);
}

void RecordLayer::Expire() {
  Records freed;
  const std::lock_guard lock(mutex_);
  records_->swap(freed);
  expiry_ = absl::UnavailableError(
      "keelson: too many slow reads hold old leases in this member's memory; read again");
}

}  // namespace keelson::storage
