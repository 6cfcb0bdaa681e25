// Ranges of a view, read slice by slice. Between slices no iterator is held, so that a slow reader
// pins the view's records but no files.
#include <utility>

#include "base/check.h"
#include "storage/mvcc/slice_meter.h"
#include "storage/mvcc/view_state.h"

namespace keelson::storage {
namespace {

class RangeCursorImpl : public RangeCursor {
 public:
  RangeCursorImpl(ViewStatePtr view, const KeyRange& range, int64_t revision, bool keys_only)
      : view_(std::move(view)),
        reader_(view_->reader()),
        scan_(view_->ScanSource(kLatest, revision), range),
        revision_(revision),
        keys_only_(keys_only),
        done_(range.empty()) {}

  absl::Status Visit(const SliceBudget& budget, Visitor visit) override {
    return Walk(budget, [&](const LiveScan& it) { return Show(it, visit); });
  }

  absl::Status Next(const SliceBudget& budget, std::vector<KeyValuePtr>* out) override {
    return Visit(budget, [out](const KeyValueRef& pair) { out->push_back(SharePair(pair)); });
  }

  absl::StatusOr<int64_t> CountNext(const SliceBudget& budget) override {
    int64_t count = 0;
    absl::Status status = Walk(budget, [&](const LiveScan& it) -> absl::StatusOr<uint64_t> {
      absl::StatusOr<bool> exists = Exists(it);
      if (!exists.ok()) return exists.status();
      count += *exists ? 1 : 0;
      return it.key().size();
    });
    if (!status.ok()) return status;
    return count;
  }

  bool done() const override { return done_; }

 private:
  template <typename Visit>
  absl::Status Walk(const SliceBudget& budget, Visit visit) {
    if (done_) return absl::OkStatus();
    KEELSON_TRY_VALUE(ended, scan_.VisitSlice({budget, view_->options()}, visit));
    done_ = ended;
    return absl::OkStatus();
  }

  // Shows the pair that counts, if there is one; returns the bytes that were looked at.
  absl::StatusOr<uint64_t> Show(const LiveScan& it, Visitor visit) {
    VersionHead head;
    if (!DecodeVersionHead(it.value(), &head)) return Damaged();
    if (head.mod.main <= revision_ && (keys_only_ || !head.is_apart)) {
      if (head.deleted) return it.key().size();
      KeyValueRef pair;
      if (!DecodePair(it.value(), it.key(), &pair)) return Damaged();
      return ShowPair(pair, visit);
    }
    KEELSON_TRY_VALUE(version, FindOld(it));
    if (!IsLive(version)) return it.key().size();
    if (keys_only_) return ShowPair(*version, visit);
    KEELSON_TRY_VALUE(whole, reader_.Complete(std::move(version)));
    return ShowPair(*whole, visit);
  }

  uint64_t ShowPair(KeyValueRef pair, Visitor visit) const {
    if (keys_only_) pair.value = {};
    visit(pair);
    return pair.key.size() + pair.value.size();
  }

  absl::StatusOr<bool> Exists(const LiveScan& it) {
    VersionHead head;
    if (!DecodeVersionHead(it.value(), &head)) return Damaged();
    if (head.mod.main <= revision_) return !head.deleted;
    absl::StatusOr<VersionPtr> old = FindOld(it);
    if (!old.ok()) return old.status();
    return *old != nullptr && !(*old)->deleted();
  }

  absl::StatusOr<VersionPtr> FindOld(const LiveScan& it) {
    KEELSON_TRY_VALUE(newest, it.version());
    return FindVersion(reader_, std::move(newest), {revision_, INT64_MAX});
  }

  absl::Status Damaged() const { return reader_.Damaged("a record in latest is damaged"); }

  const ViewStatePtr view_;
  const RecordReader& reader_;
  LiveScan scan_;
  const int64_t revision_;
  const bool keys_only_;
  bool done_;
};

class CountByRange : public SlicedResult<int64_t> {
 public:
  explicit CountByRange(std::unique_ptr<RangeCursor> cursor) : cursor_(std::move(cursor)) {}

  absl::StatusOr<std::optional<int64_t>> Step(const SliceBudget& budget) override {
    absl::StatusOr<int64_t> count = cursor_->CountNext(budget);
    if (!count.ok()) return count.status();
    total_ += *count;
    if (!cursor_->done()) return std::nullopt;
    return total_;
  }

 private:
  const std::unique_ptr<RangeCursor> cursor_;
  int64_t total_ = 0;
};

}  // namespace

std::unique_ptr<RangeCursor> MakeRangeCursor(ViewStatePtr view, KeyRange range, int64_t revision,
                                             bool keys_only) {
  KEELSON_CHECK(revision >= 1 && revision <= view->revision(), "the view can read the revision");
  return std::make_unique<RangeCursorImpl>(std::move(view), std::move(range), revision, keys_only);
}

std::unique_ptr<SlicedResult<int64_t>> MakeCountByRange(ViewStatePtr view, KeyRange range,
                                                        int64_t revision) {
  return std::make_unique<CountByRange>(
      MakeRangeCursor(std::move(view), std::move(range), revision, true));
}

}  // namespace keelson::storage
