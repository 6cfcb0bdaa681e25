// What a view and its cursors share.
#pragma once

#include <memory>

#include "storage/mvcc/codec.h"
#include "storage/mvcc/count_index.h"
#include "storage/mvcc/live_scan.h"
#include "storage/mvcc/read_view.h"
#include "storage/mvcc/record_reader.h"
#include "storage/mvcc/rocks_db.h"
#include "storage/mvcc/store_core.h"

namespace keelson::storage {

class ViewState : public ReadView {
 public:
  // Loop thread. Pins the state after the last commit. REQUIRES: no batch is prepared.
  explicit ViewState(StoreCore& core);
  ~ViewState() override;

  raft::EntryId applied() const override { return state_.applied; }
  int64_t revision() const override { return state_.revision; }
  int64_t compact_revision() const override { return state_.compact_revision; }
  absl::StatusOr<KeyValuePtr> Get(std::string_view key, int64_t revision) const override;
  size_t Fetch(std::span<const std::string_view> keys) const override {
    return reader_.Fetch(keys);
  }
  absl::StatusOr<std::unique_ptr<RangeCursor>> Range(KeyRange range,
                                                     RangeOptions options) const override;
  absl::StatusOr<int64_t> Count(const KeyRange& range) const override;
  absl::StatusOr<std::unique_ptr<SlicedResult<int64_t>>> CountAt(KeyRange range,
                                                                 int64_t revision) const override;
  std::unique_ptr<LeaseKeyCursor> LeaseKeys(int64_t lease) const override;
  absl::StatusOr<bool> VisitRecords(RecordKind kind, std::string_view prefix,
                                    const SliceBudget& budget, std::string* next,
                                    RecordVisitor visit) const override;
  absl::StatusOr<std::unique_ptr<HistoryCursor>> History(int64_t from_revision,
                                                         KeyFilter wanted) const override;
  absl::StatusOr<std::unique_ptr<SlicedResult<HashResult>>> HashKv(int64_t revision) const override;

  Timeline timeline() const override { return state_.timeline; }
  absl::StatusOr<Stamp> StampOf(int64_t revision) const override;

  const RecordReader& reader() const { return reader_; }
  LiveScan::Source ScanSource(Family family, int64_t revision) const;
  const MvccOptions& options() const { return buffer_->db().options(); }

 private:
  const std::shared_ptr<WriteBuffer> buffer_;
  const std::shared_ptr<const RecordLayer> layer_;
  const RecordReader reader_;
  const StoreState state_;
  const std::shared_ptr<const CountTable> counts_;
};

using ViewStatePtr = std::shared_ptr<const ViewState>;

// REQUIRES for all: the revision can be read in the view; it is given, not 0.
std::unique_ptr<RangeCursor> MakeRangeCursor(ViewStatePtr view, KeyRange range, int64_t revision,
                                             bool keys_only);
std::unique_ptr<LeaseKeyCursor> MakeLeaseKeyCursor(ViewStatePtr view, int64_t lease);
std::unique_ptr<HistoryCursor> MakeHistoryCursor(ViewStatePtr view, int64_t from_revision,
                                                 ReadView::KeyFilter wanted);
std::unique_ptr<SlicedResult<int64_t>> MakeCountByRange(ViewStatePtr view, KeyRange range,
                                                        int64_t revision);
std::unique_ptr<SlicedResult<int64_t>> MakeCountByHistory(ViewStatePtr view, KeyRange range,
                                                          int64_t revision, int64_t count_now);
std::unique_ptr<SlicedResult<HashResult>> MakeHash(ViewStatePtr view, int64_t revision);

}  // namespace keelson::storage
