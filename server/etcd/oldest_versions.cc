#include "server/etcd/oldest_versions.h"

#include <algorithm>
#include <utility>

#include "server/etcd/etcd_keys.h"

namespace keelson::server {
namespace {

constexpr int kSortedPerSlice = 2000;
// The caller looks up each entry that it receives.
constexpr size_t kHandedOutPerSlice = 128;
constexpr uint64_t kRecordBytesPerSlice = 512 << 10;

uint64_t MemoryOf(const OldestVersions::Entry& entry) { return sizeof(entry) + entry.key.size(); }

}  // namespace

OldestVersions::OldestVersions(storage::ReadViewPtr view, int64_t max_revision, uint64_t max_memory)
    : view_(std::move(view)), max_revision_(max_revision), max_memory_(max_memory) {}

absl::Status OldestVersions::Next(std::vector<Entry>* out) {
  if (phase_ == Phase::kScan) return Scan();
  if (phase_ == Phase::kSort) {
    Sort();
  } else if (phase_ == Phase::kHandOut) {
    HandOut(out);
  }
  return absl::OkStatus();
}

absl::Status OldestVersions::Scan() {
  if (cursor_ == nullptr) {
    auto cursor = view_->Range(storage::KeyRange::All(), {.revision = view_->compact_revision()});
    if (!cursor.ok()) return cursor.status();
    cursor_ = *std::move(cursor);
    first_left_out_.reset();
  }
  absl::Status status =
      cursor_->Visit({}, [this](const storage::KeyValueRef& pair) { Consider(pair); });
  if (!status.ok() || !cursor_->done()) return status;
  cursor_ = nullptr;
  heap_size_ = std::ssize(entries_);
  phase_ = Phase::kSort;
  return absl::OkStatus();
}

void OldestVersions::Consider(const storage::KeyValueRef& pair) {
  if (pair.mod_revision > max_revision_) return;
  Entry entry{pair.mod_revision, std::string(pair.key), etcd::RecordBytes(pair)};
  if (last_handed_out_ && entry <= *last_handed_out_) return;
  if (first_left_out_ && entry >= *first_left_out_) return;
  memory_ += MemoryOf(entry);
  entries_.push_back(std::move(entry));
  std::push_heap(entries_.begin(), entries_.end());
  while (memory_ > max_memory_ && entries_.size() > 1) {
    std::pop_heap(entries_.begin(), entries_.end());
    memory_ -= MemoryOf(entries_.back());
    first_left_out_ = std::move(entries_.back());
    entries_.pop_back();
  }
}

void OldestVersions::Sort() {
  for (int i = 0; i < kSortedPerSlice && heap_size_ > 0; ++i) {
    std::pop_heap(entries_.begin(), entries_.begin() + heap_size_--);
  }
  if (heap_size_ == 0) phase_ = Phase::kHandOut;
}

void OldestVersions::HandOut(std::vector<Entry>* out) {
  uint64_t bytes = 0;
  for (size_t count = 0;
       count < kHandedOutPerSlice && bytes < kRecordBytesPerSlice && !entries_.empty(); ++count) {
    if (entries_.size() == 1) last_handed_out_ = entries_.front();
    bytes += entries_.front().record_bytes;
    memory_ -= MemoryOf(entries_.front());
    out->push_back(std::move(entries_.front()));
    entries_.pop_front();
  }
  if (entries_.empty()) phase_ = first_left_out_ ? Phase::kScan : Phase::kDone;
}

}  // namespace keelson::server
