#include "storage/mvcc/merged_scan.h"

#include <algorithm>

#include "base/try.h"

namespace keelson::storage {
namespace {

// A step gives up after so many deletions and outdated records in a row.
constexpr uint64_t kMaxHidden = 64;

constexpr size_t kFirstPageSize = 4;
constexpr size_t kMaxPageSize = 64;

template <typename Record>
Record PopBack(std::vector<Record>* page) {
  Record last = std::move(page->back());
  page->pop_back();
  return last;
}

}  // namespace

absl::StatusOr<MergedScan::Found> MergedScan::Step() {
  for (passed_ = 0; passed_ < kMaxHidden;) {
    if (rest_.empty()) return Found::kEnd;
    if (files_ == nullptr || IsOutdated()) Open(kMaxHidden);
    KEELSON_TRY(MoveInFiles());
    if (page_size_ > 0 && !has_page()) KEELSON_TRY(FillPage());
    if (IsOutdated()) continue;
    if (family_ == kLatest) return TakeNext();
    KEELSON_TRY_VALUE(found, TakeNext());
    if (found != Found::kNothing) return found;
  }
  return Found::kNothing;
}

bool MergedScan::StepInFiles() {
  if (position_ != Position::kShown || family_ != kLatest) return false;
  if (page_size_ > 0 && new_keys_.empty()) return false;
  files_->Next();
  position_ = Position::kMoved;
  if (!files_->Valid()) return false;
  const std::string_view next = ToView(files_->key());
  if (!new_keys_.empty() && next >= new_keys_.back()->key) return false;
  if (below_.files == nullptr && (reader_.buffer_->MayHaveChanged(next) || IsOutdated()))
    return false;
  value_ = ToView(files_->value());
  VersionHead head;
  if (!DecodeVersionHead(value_, &head) || head.deleted || head.mod > reader_.bound_) return false;
  MoveBehind(next);
  position_ = Position::kShown;
  return true;
}

// Most keys of a range have the size of the one before them.
void MergedScan::MoveBehind(std::string_view key) {
  if (rest_.begin.size() != key.size() + 1) rest_.begin.resize(key.size() + 1);
  key.copy(rest_.begin.data(), key.size());
  rest_.begin.back() = '\0';
  if (version_ != nullptr) version_ = nullptr;
}

void MergedScan::Open(uint64_t max_hidden) {
  files_ = nullptr;
  opened_at_ = reader_.buffer_->flushes();
  below_ = family_ == kLatest ? RecordLayer::Below{nullptr, reader_.layer_->flushed()}
                              : reader_.layer_->below();
  rocksdb::ReadOptions read = NewReadOptions();
  read.snapshot = below_.files.get();
  read.fill_cache = !is_bulk_;
  read.max_skippable_internal_keys = max_hidden;
  if (rest_.end) {
    upper_bound_ = *rest_.end;
    read.iterate_upper_bound = &upper_bound_;
  }
  files_.reset(reader_.db().db().NewIterator(read, reader_.db().family(family_)));
  position_ = Position::kNone;
}

// Whether versions have moved from the buffer to files that the iterator does not see.
bool MergedScan::IsOutdated() const {
  return below_.files == nullptr && reader_.buffer_->flushes() != opened_at_;
}

absl::Status MergedScan::MoveInFiles() {
  if (position_ == Position::kChecked) return absl::OkStatus();
  if (position_ == Position::kShown) files_->Next();
  if (position_ == Position::kNone) {
    files_->Seek(rest_.begin);
    DropPage();
    page_size_ = family_ == kLatest && below_.files != nullptr ? 0 : kFirstPageSize;
  }
  position_ = Position::kChecked;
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
    reader_.buffer_->ListNewKeys(rest_, page_size_, &new_keys_);
  } else {
    KEELSON_TRY(ListLayers());
  }
  std::reverse(new_keys_.begin(), new_keys_.end());
  std::reverse(written_.begin(), written_.end());
  const bool is_last = new_keys_.size() + written_.size() < page_size_;
  page_size_ = is_last ? 0 : std::min(2 * page_size_, kMaxPageSize);
  return absl::OkStatus();
}

absl::Status MergedScan::ListLayers() {
  KEELSON_TRY(reader_.layer_->List(family_, rest_, reader_.writes_, page_size_, &written_));
  if (below_.layer != nullptr)
    KEELSON_TRY(below_.layer->List(family_, rest_, RecordLayer::kAllWrites, page_size_, &written_));
  // The newer generation comes first, and wins if it has written the record.
  const auto precedes = [](const BufferedRecord& a, const BufferedRecord& b) {
    const int order = a.key.compare(b.key);
    return order != 0 ? order < 0 : a.is_written && !b.is_written;
  };
  const auto older = std::is_sorted_until(written_.begin(), written_.end(), precedes);
  std::inplace_merge(written_.begin(), older, written_.end(), precedes);
  const auto end = std::unique(written_.begin(), written_.end(),
                               [](const auto& a, const auto& b) { return a.key == b.key; });
  written_.resize(std::min<size_t>(end - written_.begin(), page_size_));
  return absl::OkStatus();
}

void MergedScan::DropPage() {
  new_keys_.clear();
  written_.clear();
}

absl::StatusOr<MergedScan::Found> MergedScan::TakeNext() {
  if (hidden_until_ && (!has_page() || next_of_page() >= *hidden_until_)) {
    rest_.begin = *hidden_until_;
    position_ = Position::kNone;
    passed_ += kMaxHidden;
    return Found::kNothing;
  }
  const bool has_file = files_->Valid();
  if (!has_file && !has_page()) return Found::kEnd;
  const std::string_view next_of_files = has_file ? ToView(files_->key()) : std::string_view();
  const int order = !has_file ? 1 : !has_page() ? -1 : next_of_files.compare(next_of_page());
  const bool is_in_files = order <= 0;
  MoveBehind(is_in_files ? next_of_files : next_of_page());
  if (is_in_files) {
    position_ = Position::kShown;
    value_ = ToView(files_->value());
  }
  if (family_ == kLatest) return ShowLatest(order >= 0 ? PopBack(&new_keys_) : nullptr);
  if (order >= 0) {
    BufferedRecord buffered = PopBack(&written_);
    if (buffered.is_written) return ShowValue(std::move(buffered.value));
  }
  return is_in_files ? Found::kRecord : ShowValue(std::nullopt);
}

// The key comes from the files if `created` is null. IsOutdated must be asked after the buffer,
// which may have lost the key to a flush just before.
absl::StatusOr<MergedScan::Found> MergedScan::ShowLatest(VersionPtr created) {
  const Revision bound = reader_.bound_;
  const bool may_have_changed = below_.files == nullptr && reader_.buffer_->MayHaveChanged(key());
  if (created != nullptr && !may_have_changed && created->mod() <= bound && !IsOutdated())
    return ShowVersion(std::move(created));
  std::optional<VersionPtr> newest;
  if (created != nullptr || may_have_changed) newest = reader_.buffer_->Find(key(), bound, false);
  if (!newest && (created != nullptr || IsOutdated())) {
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
  position_ = Position::kNone;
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
  position_ = Position::kNone;
}

void MergedScan::Pause() {
  files_ = nullptr;
  below_ = {};
  DropPage();
  version_ = nullptr;
  position_ = Position::kNone;
  is_bulk_ = true;
}

}  // namespace keelson::storage
