// The changes of a view in revision order, for watchers that catch up.
//
// "undo" holds one record per change, in revision order, with what the change replaced. What it
// wrote is what the next change of the same key replaced: where that one is read in the same
// stretch nothing else is needed; else the version is looked up through the key's chain. A change
// that is not flushed yet has both versions.
//
//        Scan                       Resolve                    Emit
//   undo -----> pending (complete? ) -----> each has `now` ------> out, whole revisions
#include <deque>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "base/check.h"
#include "base/try.h"
#include "base/view.h"
#include "storage/mvcc/slice_meter.h"
#include "storage/mvcc/view_state.h"

namespace keelson::storage {
namespace {

class HistoryCursorImpl : public HistoryCursor {
 public:
  HistoryCursorImpl(ViewStatePtr view, int64_t from, ReadView::KeyFilter wanted)
      : view_(std::move(view)),
        reader_(view_->reader()),
        wanted_(std::move(wanted)),
        next_{from, 0},
        reached_(from - 1) {
    if (from > view_->revision()) scanned_all_ = true;
  }

  absl::Status Next(const SliceBudget& budget, std::vector<Change>* out) override {
    SliceMeter meter(budget, view_->options());
    if (pending_.empty() || pending_.front().rev.main >= next_.main) {
      absl::Status status = Scan(&meter);
      if (!status.ok()) return status;
    }
    return Emit(&meter, out);
  }

  absl::Status NextPart(const SliceBudget& budget, std::vector<Change>* out) override {
    SliceMeter meter(budget, view_->options());
    if (pending_.empty()) KEELSON_TRY(Scan(&meter));
    for (; !pending_.empty(); ++first_number_) {
      if (pending_.front().now == nullptr) {
        if (meter.UsedUp()) break;
        KEELSON_TRY(Resolve(0));
        meter.Spend(pending_.front().now->value.size());
      }
      out->push_back(std::move(pending_.front()));
      pending_.pop_front();
      keys_.pop_front();
    }
    reached_ = (pending_.empty() ? next_ : pending_.front().rev).main - 1;
    return absl::OkStatus();
  }

  void OmitPrevious() override { with_previous_ = false; }

  int64_t reached() const override { return reached_; }
  bool done() const override { return scanned_all_ && pending_.empty(); }

 private:
  // Everything before next_ has been scanned; a pending change is complete once all of its
  // revision has been, that is once next_.main lies above it.
  absl::Status Scan(SliceMeter* meter) {
    if (scanned_all_) return absl::OkStatus();
    const auto take = [&](const HistoryRecord& record) -> absl::StatusOr<bool> {
      if (meter->UsedUp()) return false;
      const bool is_wanted = !wanted_ || wanted_(record.head.key);
      KEELSON_TRY_VALUE(bytes, is_wanted ? Take(record) : absl::StatusOr<uint64_t>(0));
      meter->Spend(record.bytes() + bytes);
      return true;
    };
    KEELSON_TRY_VALUE(has_ended, reader_.VisitHistory(&next_, view_->revision(), take));
    scanned_all_ = has_ended;
    return absl::OkStatus();
  }

  // Returns the bytes that it has taken besides those of the record.
  absl::StatusOr<uint64_t> Take(const HistoryRecord& record) {
    const std::string_view key = record.head.key;
    const auto open = unresolved_.find(ToAbsl(key));
    const bool shows_previous = with_previous_ && record.revision.main > view_->compact_revision();
    Change change;
    uint64_t bytes = 0;
    if (shows_previous || open != unresolved_.end()) {
      KEELSON_TRY_VALUE(replaced, reader_.ReplacedBy(record));
      KEELSON_TRY_VALUE(pair, reader_.PairAt(replaced));
      if (pair != nullptr && replaced->lacks_value()) bytes += pair->value.size();
      if (shows_previous) change.prev = pair;
      if (open != unresolved_.end()) {
        Change& earlier = pending_[open->second - first_number_];
        if (pair == nullptr || replaced->mod() != earlier.rev) return Damaged();
        earlier.now = std::move(pair);
        unresolved_.erase(open);
      }
    }
    change.rev = record.revision;
    change.deleted = record.head.change_deleted;
    if (record.buffered != nullptr) {
      change.now = record.buffered->now;
      bytes += change.now->value.size();
    } else if (change.deleted) {
      change.now = MakeTombstone(key, change.rev, {});
    } else {
      unresolved_[ToAbsl(key)] = first_number_ + pending_.size();
    }
    keys_.emplace_back(change.now == nullptr ? key : "");
    pending_.push_back(std::move(change));
    return bytes;
  }

  absl::Status Emit(SliceMeter* meter, std::vector<Change>* out) {
    while (!pending_.empty() && pending_.front().rev.main < next_.main) {
      const int64_t main = pending_.front().rev.main;
      for (; resolved_ < pending_.size() && pending_[resolved_].rev.main == main; ++resolved_) {
        if (pending_[resolved_].now != nullptr) continue;
        if (meter->UsedUp()) return absl::OkStatus();
        absl::Status status = Resolve(resolved_);
        if (!status.ok()) return status;
        meter->Spend(pending_[resolved_].now->value.size());
      }
      for (; resolved_ > 0; --resolved_, ++first_number_) {
        out->push_back(std::move(pending_.front()));
        pending_.pop_front();
        keys_.pop_front();
      }
      reached_ = main;
    }
    // Revisions in between were filtered out.
    reached_ = pending_.empty() ? next_.main - 1 : pending_.front().rev.main - 1;
    return absl::OkStatus();
  }

  absl::Status Resolve(size_t at) {
    Change& change = pending_[at];
    const std::string& key = keys_[at];
    absl::StatusOr<VersionPtr> version = reader_.ReadLatest(key);
    if (version.ok()) version = FindVersion(reader_, *std::move(version), change.rev);
    if (!version.ok()) return version.status();
    if (*version == nullptr || (*version)->mod() != change.rev || (*version)->deleted()) {
      return Damaged();
    }
    KEELSON_TRY_VALUE(pair, reader_.PairAt(*std::move(version)));
    change.now = std::move(pair);
    unresolved_.erase(key);
    return absl::OkStatus();
  }

  absl::Status Damaged() const { return reader_.Damaged("a history record is damaged"); }

  const ViewStatePtr view_;
  const RecordReader& reader_;
  const ReadView::KeyFilter wanted_;
  Revision next_;
  int64_t reached_;
  bool scanned_all_ = false;
  bool with_previous_ = true;
  std::deque<Change> pending_;
  std::deque<std::string> keys_;  // of pending_, for those that lack `now`
  uint64_t first_number_ = 0;     // of pending_.front(), counted from the cursor's start
  size_t resolved_ = 0;           // of the first revision in pending_
  absl::flat_hash_map<std::string, uint64_t> unresolved_;  // key -> number in pending_
};

class CountByHistory : public SlicedResult<int64_t> {
 public:
  CountByHistory(ViewStatePtr view, KeyRange range, int64_t revision, int64_t count_now)
      : view_(std::move(view)),
        reader_(view_->reader()),
        range_(std::move(range)),
        next_{revision + 1, 0},
        count_(count_now) {}

  absl::StatusOr<std::optional<int64_t>> Step(const SliceBudget& budget) override {
    SliceMeter meter(budget, view_->options());
    const auto count = [&](const HistoryRecord& record) {
      if (meter.UsedUp()) return false;
      const UndoHead& head = record.head;
      if (range_.Contains(head.key)) {
        count_ += (head.previous_live ? 1 : 0) - (head.change_deleted ? 0 : 1);
      }
      meter.Spend(head.key.size());
      return true;
    };
    KEELSON_TRY_VALUE(has_ended, reader_.VisitHistory(&next_, view_->revision(), count));
    if (!has_ended) return std::nullopt;
    KEELSON_CHECK(count_ >= 0, "counting back ends at a count");
    return count_;
  }

 private:
  const ViewStatePtr view_;
  const RecordReader& reader_;
  const KeyRange range_;
  Revision next_;
  int64_t count_;
};

}  // namespace

std::unique_ptr<HistoryCursor> MakeHistoryCursor(ViewStatePtr view, int64_t from_revision,
                                                 ReadView::KeyFilter wanted) {
  return std::make_unique<HistoryCursorImpl>(std::move(view), from_revision, std::move(wanted));
}

std::unique_ptr<SlicedResult<int64_t>> MakeCountByHistory(ViewStatePtr view, KeyRange range,
                                                          int64_t revision, int64_t count_now) {
  return std::make_unique<CountByHistory>(std::move(view), std::move(range), revision, count_now);
}

}  // namespace keelson::storage
