// The hash that members compare.
//
// It covers the pairs that exist at the revision, in key order, then every change above the
// compaction revision with what it replaced, in revision order. Both follow from the log alone:
// what was physically removed, and when, leaves no trace.
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/try.h"
#include "storage/mvcc/slice_meter.h"
#include "storage/mvcc/view_state.h"

namespace keelson::storage {
namespace {

class Hash : public SlicedResult<HashResult> {
 public:
  Hash(ViewStatePtr view, int64_t revision)
      : view_(std::move(view)),
        reader_(view_->reader()),
        revision_(revision),
        pairs_(MakeRangeCursor(view_, KeyRange::All(), revision, false)),
        next_{std::max<int64_t>(view_->compact_revision(), 0) + 1, 0} {}

  absl::StatusOr<std::optional<HashResult>> Step(const SliceBudget& budget) override {
    if (!pairs_->done()) {
      absl::Status status = pairs_->Visit(budget, [this](const KeyValueRef& kv) { Add(kv); });
      if (!status.ok()) return status;
      return std::nullopt;
    }
    SliceMeter meter(budget, view_->options());
    const auto add = [&](const HistoryRecord& record) -> absl::StatusOr<bool> {
      if (meter.UsedUp()) return false;
      KEELSON_TRY_VALUE(bytes, AddChange(record));
      meter.Spend(bytes);
      return true;
    };
    KEELSON_TRY_VALUE(has_ended, reader_.VisitHistory(&next_, revision_, add));
    if (!has_ended) return std::nullopt;
    return HashResult{crc_, view_->compact_revision(), revision_};
  }

 private:
  void Add(const KeyValueRef& kv) {
    buffer_.clear();
    AppendVarint(kv.key.size(), &buffer_);
    buffer_.append(kv.key);
    AppendVarint(static_cast<uint64_t>(kv.create_revision), &buffer_);
    AppendVarint(static_cast<uint64_t>(kv.mod_revision), &buffer_);
    AppendVarint(static_cast<uint64_t>(kv.version), &buffer_);
    AppendVarint(static_cast<uint64_t>(kv.lease), &buffer_);
    AppendVarint(kv.value.size(), &buffer_);
    crc_ = Crc32c(kv.value, Crc32c(buffer_, crc_));
  }

  absl::StatusOr<uint64_t> AddChange(const HistoryRecord& record) {
    KEELSON_TRY_VALUE(replaced, reader_.ReplacedBy(record));
    buffer_ = UndoKey(record.revision);
    buffer_.push_back(record.head.change_deleted ? 'd' : 'p');
    AppendVarint(record.head.key.size(), &buffer_);
    buffer_.append(record.head.key);
    crc_ = Crc32c(buffer_, crc_);
    KEELSON_TRY_VALUE(pair, reader_.PairAt(std::move(replaced)));
    if (pair != nullptr) Add(*pair);
    return record.head.key.size() + (pair != nullptr ? pair->value.size() : 0);
  }

  const ViewStatePtr view_;
  const RecordReader& reader_;
  const int64_t revision_;
  const std::unique_ptr<RangeCursor> pairs_;
  Revision next_;
  std::string buffer_;
  uint32_t crc_ = 0;
};

}  // namespace

std::unique_ptr<SlicedResult<HashResult>> MakeHash(ViewStatePtr view, int64_t revision) {
  KEELSON_CHECK(revision >= 1 && revision <= view->revision(), "the view can read the revision");
  return std::make_unique<Hash>(std::move(view), revision);
}

}  // namespace keelson::storage
