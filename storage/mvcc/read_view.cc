#include "storage/mvcc/read_view.h"

#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/slice_meter.h"
#include "storage/mvcc/view_state.h"

namespace keelson::storage {

absl::Status CompactedError() { return absl::OutOfRangeError(kCompactedText); }
absl::Status FutureRevisionError() { return absl::OutOfRangeError(kFutureText); }

bool IsCompacted(const absl::Status& status) {
  return absl::IsOutOfRange(status) && status.message() == kCompactedText;
}

bool IsFutureRevision(const absl::Status& status) {
  return absl::IsOutOfRange(status) && status.message() == kFutureText;
}

absl::Status ReadView::CheckRevision(int64_t wanted) const {
  if (wanted <= 0) return absl::OkStatus();
  if (wanted > revision()) return FutureRevisionError();
  if (wanted < compact_revision()) return CompactedError();
  return absl::OkStatus();
}

ViewState::ViewState(StoreCore& core)
    : buffer_(core.buffer),
      layer_(buffer_->active().records),
      reader_(core.reader()),
      state_(core.state),
      counts_(core.counts.Publish()) {
  buffer_->db().retention().AddView(state_.compact_revision);
}

ViewState::~ViewState() { buffer_->db().retention().RemoveView(state_.compact_revision); }

LiveScan::Source ViewState::ScanSource(Family family, int64_t revision) const {
  LiveScan::Source source{reader_, family, revision};
  if (family == kLatest && revision == state_.revision)
    source.counts = [this] { return counts_.get(); };
  return source;
}

namespace {

// The object behind `view`, with a share of its ownership.
ViewStatePtr Share(const ViewState* view) {
  return std::static_pointer_cast<const ViewState>(view->shared_from_this());
}

}  // namespace

absl::StatusOr<KeyValuePtr> ViewState::Get(std::string_view key, int64_t revision) const {
  absl::Status status = CheckRevision(revision);
  if (!status.ok()) return status;
  KEELSON_TRY_VALUE(newest, reader_.ReadLatest(key, RecordReader::Cache::kFill));
  return reader_.PairAt(std::move(newest), revision > 0 ? Revision{revision, INT64_MAX} : kNewest);
}

absl::StatusOr<std::unique_ptr<RangeCursor>> ViewState::Range(KeyRange range,
                                                              RangeOptions options) const {
  absl::Status status = CheckRevision(options.revision);
  if (!status.ok()) return status;
  const int64_t revision = options.revision > 0 ? options.revision : state_.revision;
  return MakeRangeCursor(Share(this), std::move(range), revision, options.keys_only);
}

absl::StatusOr<Stamp> ViewState::StampOf(int64_t revision) const {
  KEELSON_CHECK(revision >= 1, "history begins at revision 1");
  if (absl::Status status = CheckRevision(revision); !status.ok()) return status;
  const int64_t first = state_.timeline.first_revision;
  if (first == 0 || revision < first) return Stamp();
  const auto bytes = reader_.Get(kUndo, UndoKey({revision, 0}));
  if (!bytes.ok()) return bytes.status();
  UndoHead head;
  if (!*bytes || !DecodeUndoHead(**bytes, &head) || head.time_ms == 0) {
    return reader_.Damaged("the time of a revision is missing or damaged");
  }
  return Stamp{head.time_ms, std::string(head.author)};
}

absl::StatusOr<int64_t> ViewState::Count(const KeyRange& range) const {
  return CountKeys(reader_, *counts_, state_.revision, range);
}

absl::StatusOr<std::unique_ptr<SlicedResult<int64_t>>> ViewState::CountAt(KeyRange range,
                                                                          int64_t revision) const {
  absl::Status status = CheckRevision(revision);
  if (!status.ok()) return status;
  if (revision <= 0) revision = state_.revision;
  absl::StatusOr<int64_t> now = Count(range);
  if (!now.ok()) return now.status();
  // Each revision since then has at least one undo record.
  if (state_.revision - revision <= *now) {
    return MakeCountByHistory(Share(this), std::move(range), revision, *now);
  }
  return MakeCountByRange(Share(this), std::move(range), revision);
}

std::unique_ptr<LeaseKeyCursor> ViewState::LeaseKeys(int64_t lease) const {
  return MakeLeaseKeyCursor(Share(this), lease);
}

absl::StatusOr<bool> ViewState::VisitRecords(RecordKind kind, std::string_view prefix,
                                             const SliceBudget& budget, std::string* next,
                                             RecordVisitor visit) const {
  const bool meta = kind == RecordKind::kMeta;
  const std::string_view family_prefix = meta ? kBlobPrefix : "";
  KeyRange range = KeyRange::Prefix(std::string(family_prefix).append(prefix));
  if (!next->empty()) range.begin = *next;
  SliceMeter meter(budget, options());
  MergedScan scan(reader_, meta ? kMeta : kLeases, std::move(range));
  scan.Pause();
  return scan.Visit([&](std::string_view key, std::string_view value) {
    if (meter.UsedUp()) {
      *next = key;
      return false;
    }
    visit(key.substr(family_prefix.size()), value);
    meter.Spend(key.size() + value.size());
    return true;
  });
}

absl::StatusOr<std::unique_ptr<HistoryCursor>> ViewState::History(int64_t from_revision,
                                                                  KeyFilter wanted) const {
  KEELSON_CHECK(from_revision >= 1, "history begins at revision 1");
  if (from_revision < state_.compact_revision) return CompactedError();
  return MakeHistoryCursor(Share(this), from_revision, std::move(wanted));
}

absl::StatusOr<std::unique_ptr<SlicedResult<HashResult>>> ViewState::HashKv(
    int64_t revision) const {
  absl::Status status = CheckRevision(revision);
  if (!status.ok()) return status;
  return MakeHash(Share(this), revision > 0 ? revision : state_.revision);
}

}  // namespace keelson::storage
