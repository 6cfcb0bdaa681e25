#include "storage/mvcc/live_scan.h"

#include "base/try.h"
#include "storage/mvcc/codec.h"

namespace keelson::storage {

KeyRange AttachmentsOf(int64_t lease, std::string_view from) {
  KeyRange range = KeyRange::Prefix(LeaseRecordKey(lease));
  range.begin.append(from);
  return range;
}

// A gap mostly ends at a key. A probe finds it without the seek in every level of the database.
absl::StatusOr<LiveScan::Found> LiveScan::StepOrJump() {
  const KeyRange& rest = records_.rest();
  if (passed_ == 0) stretch_begin_ = rest.begin;
  std::optional<std::string> target = FindJump();
  if (target) ++passed_;
  KEELSON_TRY_VALUE(found, target ? records_.Probe(*std::move(target)) : records_.Step());
  if (found == Found::kEnd) {
    EndStretch(rest.end ? *rest.end : rest.begin);
  } else if (found == Found::kNothing) {
    passed_ += records_.passed();
  } else if (source_.family == kLatest && IsDeletedBy(value(), source_.revision)) {
    ++passed_;
    return Found::kNothing;
  } else {
    EndStretch(key());
  }
  return found;
}

// Among existing keys the iterator is faster than a jump, so no gap is looked up there.
std::optional<std::string> LiveScan::FindJump() {
  const std::string& from = records_.rest().begin;
  const MvccOptions& options = db_.options();
  const bool is_long = passed_ - passed_at_lookup_ >= options.gap_records;
  if ((records_.is_positioned() && !is_long) || records_.rest().empty()) return std::nullopt;
  passed_at_lookup_ = passed_;
  std::optional<std::string> target =
      db_.gaps(source_.family).Skip(from, source_.revision, is_long ? 0 : options.gap_records);
  if (target || !is_long || !source_.counts) return target;
  target = source_.counts()->EndOfEmptyBuckets(from);
  if (target) passed_ += static_cast<uint64_t>(options.count_bucket_keys);
  return target;
}

void LiveScan::EndStretch(std::string_view end) {
  if (passed_ > db_.options().gap_records)
    db_.gaps(source_.family).Learn(stretch_begin_, end, source_.revision, passed_);
  passed_ = passed_at_lookup_ = 0;
}

// If the last step has found a record, the next one finds it again.
void LiveScan::Pause(Found last) {
  if (last == Found::kRecord) records_.Restart({std::string(key()), records_.rest().end});
  // The reader may never come back. A short stretch is kept, because it may still grow.
  if (passed_ > db_.options().gap_records) EndStretch(records_.rest().begin);
  records_.Pause();
}

void LiveScan::Restart(KeyRange range) {
  records_.Restart(std::move(range));
  passed_ = passed_at_lookup_ = 0;
}

}  // namespace keelson::storage
