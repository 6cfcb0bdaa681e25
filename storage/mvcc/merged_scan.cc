#include "storage/mvcc/merged_scan.h"

#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "base/try.h"

namespace keelson::storage {
namespace {

// A step gives up after so many deletions and outdated records in a row.
constexpr uint64_t kMaxHidden = 64;

constexpr size_t kFirstPageSize = 4;
constexpr size_t kMaxPageSize = 64;

}  // namespace

absl::StatusOr<MergedScan::Found> MergedScan::Step() {
  for (passed_ = 0; passed_ < kMaxHidden;) {
    if (rest_.empty()) return Found::kEnd;
    if (files_ == nullptr || IsOutdated()) Open(kMaxHidden);
    KEELSON_TRY(MoveInFiles());
    if (page_.empty() && page_size_ > 0) KEELSON_TRY(FillPage());
    if (IsOutdated()) continue;
    KEELSON_TRY_VALUE(found, TakeNext());
    if (found != Found::kNothing || family_ == kLatest) return found;
  }
  return Found::kNothing;
}

void MergedScan::Open(uint64_t max_hidden) {
  files_ = nullptr;
  opened_at_ = reader_.buffer_->flushes();
  below_ = family_ == kLatest ? RecordLayer::Below{nullptr, reader_.layer_->flushed()}
                              : reader_.layer_->below();
  rocksdb::ReadOptions read;
  read.snapshot = below_.files.get();
  read.fill_cache = !is_bulk_;
  read.max_skippable_internal_keys = max_hidden;
  if (rest_.end) {
    upper_bound_ = *rest_.end;
    read.iterate_upper_bound = &upper_bound_;
  }
  files_.reset(reader_.db().db().NewIterator(read, reader_.db().family(family_)));
  is_positioned_ = false;
}

// Whether versions have moved from the buffer to files that the iterator does not see.
bool MergedScan::IsOutdated() const {
  return below_.files == nullptr && reader_.buffer_->flushes() != opened_at_;
}

absl::Status MergedScan::MoveInFiles() {
  if (is_positioned_ && !has_shown_file_) return absl::OkStatus();
  if (is_positioned_) {
    files_->Next();
  } else {
    files_->Seek(rest_.begin);
    page_.clear();
    page_size_ = family_ == kLatest && below_.files != nullptr ? 0 : kFirstPageSize;
  }
  is_positioned_ = true;
  has_shown_file_ = false;
  hidden_until_.reset();
  if (files_->Valid()) return absl::OkStatus();
  if (!files_->status().IsIncomplete()) return reader_.db().CheckRead(files_->status(), "range");
  if (files_->GetProperty("rocksdb.iterator.internal-key", &hidden_until_.emplace()).ok() &&
      *hidden_until_ > rest_.begin) {
    return absl::OkStatus();
  }
  Open(0);  // Without a limit it cannot stop at the same place again.
  return MoveInFiles();
}

absl::Status MergedScan::FillPage() {
  if (family_ == kLatest) {
    reader_.buffer_->ListNewKeys(rest_, page_size_, &page_);
  } else {
    KEELSON_TRY(reader_.layer_->List(family_, rest_, reader_.writes_, page_size_, &page_));
    if (below_.layer != nullptr)
      KEELSON_TRY(below_.layer->List(family_, rest_, RecordLayer::kAllWrites, page_size_, &page_));
  }
  // The newer generation comes first, and wins if it has written the record.
  const auto precedes = [](const BufferedRecord& a, const BufferedRecord& b) {
    const int order = a.key.compare(b.key);
    return order != 0 ? order < 0 : a.is_written && !b.is_written;
  };
  const auto older = std::is_sorted_until(page_.begin(), page_.end(), precedes);
  std::inplace_merge(page_.begin(), older, page_.end(), precedes);
  const auto end = std::unique(page_.begin(), page_.end(),
                               [](const auto& a, const auto& b) { return a.key == b.key; });
  page_.resize(std::min<size_t>(end - page_.begin(), page_size_));
  page_size_ = page_.size() < page_size_ ? 0 : std::min(2 * page_size_, kMaxPageSize);
  std::reverse(page_.begin(), page_.end());
  if (family_ != kLatest) return absl::OkStatus();
  absl::InlinedVector<std::string_view, kMaxPageSize> keys;
  for (const BufferedRecord& record : page_) keys.push_back(record.key);
  reader_.buffer_->Prefetch(keys);
  return absl::OkStatus();
}

absl::StatusOr<MergedScan::Found> MergedScan::TakeNext() {
  if (hidden_until_ && (page_.empty() || page_.back().key >= *hidden_until_)) {
    rest_.begin = *hidden_until_;
    is_positioned_ = false;
    passed_ += kMaxHidden;
    return Found::kNothing;
  }
  const bool has_file = files_->Valid();
  if (!has_file && page_.empty()) return Found::kEnd;
  const int order = !has_file ? 1 : page_.empty() ? -1 : files_->key().compare(page_.back().key);
  has_shown_file_ = order <= 0;
  rest_.begin.assign(has_shown_file_ ? ToView(files_->key()) : page_.back().key).push_back('\0');
  version_ = nullptr;
  if (order >= 0) {
    BufferedRecord buffered = std::move(page_.back());
    page_.pop_back();
    if (buffered.is_written) return ShowValue(std::move(buffered.value));
  }
  if (has_shown_file_) value_ = ToView(files_->value());
  if (family_ == kLatest) return ShowLatest(has_shown_file_);
  return has_shown_file_ ? Found::kRecord : ShowValue(std::nullopt);
}

absl::StatusOr<MergedScan::Found> MergedScan::ShowLatest(bool is_in_files) {
  const Revision bound = reader_.bound_;
  std::optional<VersionPtr> newest;
  if (below_.files == nullptr && (!is_in_files || reader_.buffer_->MayBeUnflushed(key())))
    newest = reader_.buffer_->Find(key(), bound, false);
  if (!newest && (!is_in_files || IsOutdated())) {
    KEELSON_TRY_VALUE(found, reader_.ReadLatest(key()));
    return ShowVersion(std::move(found));
  }
  if (!newest) {
    VersionHead head;
    if (DecodeVersionHead(value_, &head) && head.mod <= bound) return Found::kRecord;
    KEELSON_TRY_VALUE(stored, version());
    newest = std::move(stored);
  }
  KEELSON_TRY_VALUE(found, FindVersion(reader_, *std::move(newest), bound));
  return ShowVersion(std::move(found));
}

MergedScan::Found MergedScan::ShowVersion(VersionPtr version) {
  if (version == nullptr) return ShowValue(std::nullopt);
  version_ = std::move(version);
  value_ = version_->record();
  return Found::kRecord;
}

MergedScan::Found MergedScan::ShowValue(std::optional<std::string> value) {
  ++passed_;
  if (!value) return Found::kNothing;
  value_ = copy_ = *std::move(value);
  return Found::kRecord;
}

absl::StatusOr<VersionPtr> MergedScan::version() const {
  VersionPtr decoded = version_ != nullptr ? version_ : DecodeVersion(value_, key());
  if (decoded == nullptr) return reader_.Damaged("a record in latest is damaged");
  return decoded;
}

absl::StatusOr<MergedScan::Found> MergedScan::Probe(std::string at) {
  is_positioned_ = false;
  passed_ = 0;
  rest_.begin = std::move(at);
  if (rest_.empty()) return Found::kEnd;
  rest_.begin.push_back('\0');
  if (family_ == kLatest) {
    KEELSON_TRY_VALUE(found, reader_.ReadLatest(key()));
    return ShowVersion(std::move(found));
  }
  KEELSON_TRY_VALUE(record, reader_.Get(family_, key()));
  return ShowValue(std::move(record));
}

absl::StatusOr<bool> MergedScan::Next() {
  for (;;) {
    KEELSON_TRY_VALUE(found, Step());
    if (found != Found::kNothing) return found == Found::kRecord;
  }
}

absl::StatusOr<bool> MergedScan::Visit(Visitor visit) {
  for (;;) {
    KEELSON_TRY_VALUE(has_record, Next());
    if (!has_record) return true;
    KEELSON_TRY_VALUE(goes_on, visit(key(), value_));
    if (!goes_on) return false;
  }
}

void MergedScan::Restart(KeyRange range) {
  if (range.end.has_value() != rest_.end.has_value()) files_ = nullptr;
  rest_ = std::move(range);
  if (rest_.end) upper_bound_ = *rest_.end;  // RocksDB reads the bound anew at each seek.
  is_positioned_ = false;
}

void MergedScan::Pause() {
  files_ = nullptr;
  below_ = {};
  page_.clear();
  version_ = nullptr;
  is_positioned_ = false;
  is_bulk_ = true;
}

}  // namespace keelson::storage
