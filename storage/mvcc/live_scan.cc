#include "storage/mvcc/live_scan.h"

#include "base/try.h"
#include "storage/mvcc/codec.h"

namespace keelson::storage {
namespace {

// An iterator gives up after so many deletions and outdated records in a row.
constexpr uint64_t kMaxHidden = 64;

}  // namespace

KeyRange AttachmentsOf(int64_t lease, std::string_view from) {
  KeyRange range = KeyRange::Prefix(LeaseRecordKey(lease));
  range.begin.append(from);
  return range;
}

absl::StatusOr<LiveScan::Found> LiveScan::Step() {
  has_record_ = false;
  if (rest_.empty()) return Finish();
  std::optional<std::string> target = FindJump();
  if (!target) return Advance();
  Pass(1);
  positioned_ = false;
  rest_.begin = *std::move(target);
  if (rest_.empty()) return Finish();
  return Probe();
}

// Among existing keys the iterator is faster than a jump, so no gap is looked up there.
std::optional<std::string> LiveScan::FindJump() {
  const MvccOptions& options = source_.db->options();
  const bool is_long = passed_ - passed_at_lookup_ >= options.gap_records;
  if (positioned_ && !is_long) return std::nullopt;
  passed_at_lookup_ = passed_;
  std::optional<std::string> target =
      source_.db->gaps(source_.family)
          .Skip(rest_.begin, source_.revision, is_long ? 0 : options.gap_records);
  if (target || !is_long || !source_.counts) return target;
  target = source_.counts()->EndOfEmptyBuckets(rest_.begin);
  if (target) Pass(static_cast<uint64_t>(options.count_bucket_keys));
  return target;
}

// A gap mostly ends at a key. A lookup finds it without the seek in every level of the database.
absl::StatusOr<LiveScan::Found> LiveScan::Probe() {
  rocksdb::ReadOptions read;
  read.snapshot = source_.snapshot;
  KEELSON_TRY_VALUE(record, source_.db->Get(read, source_.family, rest_.begin));
  if (!record) {
    rest_.begin.push_back('\0');
    return Found::kNothing;
  }
  probed_ = *std::move(record);
  return Take(std::string(rest_.begin), probed_);
}

absl::StatusOr<LiveScan::Found> LiveScan::Advance() {
  if (iterator_ == nullptr) OpenIterator(kMaxHidden);
  positioned_ ? iterator_->Next() : iterator_->Seek(rest_.begin);
  positioned_ = iterator_->Valid();
  if (positioned_) return Take(ToView(iterator_->key()), ToView(iterator_->value()));
  if (!iterator_->status().IsIncomplete()) {
    KEELSON_TRY(source_.db->CheckRead(iterator_->status(), "range"));
    return Finish();
  }
  Pass(kMaxHidden);
  std::string reached;
  if (iterator_->GetProperty("rocksdb.iterator.internal-key", &reached).ok() &&
      reached > rest_.begin) {
    rest_.begin = std::move(reached);
  } else {
    OpenIterator(0);  // Without a limit it cannot stop at the same place again.
  }
  return Found::kNothing;
}

void LiveScan::OpenIterator(uint64_t max_hidden) {
  rocksdb::ReadOptions read;
  read.snapshot = source_.snapshot;
  read.fill_cache = !bulk_;
  read.max_skippable_internal_keys = max_hidden;
  if (rest_.end) {
    upper_bound_ = *rest_.end;
    read.iterate_upper_bound = &upper_bound_;
  }
  iterator_.reset(source_.db->db().NewIterator(read, source_.db->family(source_.family)));
}

// A damaged record is shown, so that the caller reports it.
LiveScan::Found LiveScan::Take(std::string_view key, std::string_view value) {
  has_record_ = source_.family != kLatest || !IsDeletedBy(value, source_.revision);
  has_record_ ? EndStretch(key) : Pass(1);
  rest_.begin.assign(key).push_back('\0');
  value_ = value;
  return has_record_ ? Found::kRecord : Found::kNothing;
}

LiveScan::Found LiveScan::Finish() {
  EndStretch(rest_.end ? *rest_.end : rest_.begin);
  return Found::kEnd;
}

void LiveScan::Pass(uint64_t remains) {
  if (passed_ == 0) stretch_begin_ = rest_.begin;
  passed_ += remains;
}

void LiveScan::EndStretch(std::string_view end) {
  if (passed_ > source_.db->options().gap_records) {
    source_.db->gaps(source_.family).Learn(stretch_begin_, end, source_.revision, passed_);
  }
  passed_ = passed_at_lookup_ = 0;
}

// If the last step has found a record, the next one finds it again.
void LiveScan::Pause() {
  if (std::exchange(has_record_, false)) rest_.begin.pop_back();
  // The reader may never come back. A short stretch is kept, because it may still grow.
  if (passed_ > source_.db->options().gap_records) EndStretch(rest_.begin);
  iterator_ = nullptr;
  positioned_ = false;
  bulk_ = true;
}

void LiveScan::Restart(KeyRange range) {
  if (range.end.has_value() != rest_.end.has_value()) iterator_ = nullptr;
  rest_ = std::move(range);
  if (rest_.end) upper_bound_ = *rest_.end;  // RocksDB reads the bound anew at each seek.
  positioned_ = has_record_ = false;
  passed_ = passed_at_lookup_ = 0;
}

}  // namespace keelson::storage
