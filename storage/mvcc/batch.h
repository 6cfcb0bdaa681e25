// What is behind ApplyBatch: changes of keys go straight to the write buffer, and other records
// wait in overlays for the commit.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "storage/mvcc/apply_batch.h"
#include "storage/mvcc/live_scan.h"
#include "storage/mvcc/raw_overlay.h"
#include "storage/mvcc/record_reader.h"
#include "storage/mvcc/spill.h"
#include "storage/mvcc/store_core.h"

namespace keelson::storage {

// Work in units of about a microsecond: a read from the database, a change, and so many bytes.
inline constexpr uint64_t kColdReadWork = 4;
inline constexpr uint64_t kChangeWork = 2;
inline constexpr uint64_t kCountWork = 400;
inline uint64_t BytesWork(uint64_t bytes) { return bytes >> 12; }

class Batch {
 public:
  explicit Batch(StoreCore* core);
  ~Batch();

  void Expect(std::span<const std::string_view> keys) const { buffer_->Prefetch(keys); }
  void SetStamp(Stamp stamp) { stamp_ = std::move(stamp); }
  int64_t time_ms() const { return std::max(stamp_.time_ms, state_.timeline.time_ms); }
  void KeepLargeValuesApart() { state_.keeps_values_apart = true; }
  void BeginRequest();
  int64_t EndRequest();
  void AbortRequest();
  void LimitWork(uint64_t units) { limit_ = units == 0 ? UINT64_MAX : work_ + units; }
  bool has_work_limit() const { return limit_ != UINT64_MAX; }
  uint64_t work() const { return work_; }
  int64_t revision() const { return state_.revision + (sub_ > 0 ? 1 : 0); }
  int64_t compact_revision() const { return state_.compact_revision; }
  int64_t db_size() const { return static_cast<int64_t>(state_.db_size()); }

  absl::StatusOr<KeyValuePtr> Get(std::string_view key, int64_t at);
  absl::StatusOr<std::vector<KeyValuePtr>> Range(const KeyRange& range, int64_t at, uint64_t limit);
  absl::StatusOr<int64_t> Count(const KeyRange& range, int64_t at);
  absl::StatusOr<PutResult> Put(std::string_view key, std::string_view value, int64_t lease,
                                const KeyValueRef* original = nullptr);
  absl::StatusOr<KeyValuePtr> Delete(std::string_view key);
  absl::Status ForEach(const KeyRange& range, ApplyBatch::PairVisitor visit);
  absl::StatusOr<int64_t> DeleteRange(const KeyRange& range,
                                      const std::function<void(const KeyValueRef&)>& removed);
  absl::Status SetCompactRevision(int64_t revision);
  void SkipRevisions(int64_t revisions);
  absl::Status TakeOver(Revision at, std::string_view key, const KeyValue* pair);

  void PutLease(int64_t id, std::string_view record);
  void DeleteLease(int64_t id);
  absl::StatusOr<std::optional<std::string>> GetLease(int64_t id);
  absl::StatusOr<std::vector<std::string>> LeaseKeys(int64_t id, std::string_view from,
                                                     size_t limit);
  void PutMeta(std::string_view name, std::string_view value);
  void DeleteMeta(std::string_view name);
  absl::StatusOr<std::optional<std::string>> GetMeta(std::string_view name);

  void HandOver(uint64_t disk_room);
  void KeepInMemory();
  bool MayHaveChanged(const KeyRange& range) const;
  absl::Status Prepare(raft::EntryId applied, std::optional<std::string> configuration);
  bool needs_ingest() const { return spill_ != nullptr; }
  absl::Status Ingest();
  CommitResult Publish();

 private:
  class Stored;
  enum class Stage { kOpen, kPrepared, kPublished };
  // The pending changes by key. Only a batch that reads a range pays for the order.
  struct Ordered {
    absl::btree_map<std::string_view, VersionPtr> newest;
    size_t changes = 0;  // that it has taken
  };

  // The batch's changes since it has last spilled, in revision order.
  size_t pending_count() const { return buffer_->active().changes.size() - first_pending_; }
  const BufferedChange& pending(size_t i) const {
    return buffer_->active().changes[first_pending_ + i];
  }

  // The newest version of `key`, which may be a tombstone or null.
  absl::StatusOr<VersionPtr> Load(std::string_view key, RecordReader::Cache cache);
  // The version that counts at `at` (<= 0: now). It may lack its value, as may those of the walks.
  absl::StatusOr<VersionPtr> GoBack(VersionPtr version, int64_t at);
  absl::StatusOr<VersionPtr> Complete(VersionPtr version);
  absl::Status CheckRevision(int64_t at) const;
  const Ordered& OrderPending();
  // Calls visit(pair) in key order for each pair of the range at `at`, until it returns false.
  template <typename Visit>
  absl::Status Walk(const KeyRange& range, int64_t at, Visit visit);
  absl::Status ForEachVersion(KeyRange range,
                              absl::FunctionRef<absl::Status(const VersionPtr&)> visit);

  Revision next_change() const { return {state_.revision + 1, sub_}; }
  bool GoesApart(const KeyValueRef& pair) const;
  void Install(VersionPtr now, VersionPtr replaced);
  bool OmitsReplacedValues() const;
  absl::Status Remove(const VersionPtr& pair);
  void NoteSizeAndLease(const Version& now, const VersionPtr& replaced);
  void KeepRequest();

  void TotalPending();
  void WriteRecords();
  void NoteKey(std::string_view key, bool exists);
  void NoteChanges();
  absl::Status Charge(uint64_t units);

  // batch_spill.cc
  absl::Status SpillIfLarge();
  absl::Status SpillPending();
  absl::Status OpenSpill();
  void CloseSpill();
  void ForgetPending();
  void AbortSpilled();
  absl::Status PrepareSpilled();
  absl::Status NoteSpilled();
  absl::Status ForgetIngested();

  StoreCore* const core_;
  WriteBuffer* buffer_;                   // the store's, or that of the spill
  size_t first_pending_;                  // among its changes
  const RecordReader reader_;             // of the committed state
  std::unique_ptr<LiveScan> lease_keys_;  // Leases that end together share it.
  const int64_t base_revision_;
  StoreState state_;  // with the finished requests and, but for revision, the open one
  Ordered ordered_;
  RawOverlay leases_;
  RawOverlay attachments_;
  RawOverlay meta_;
  // Keys that TakeOver has brought (1) or removed (-1), for the counts.
  std::vector<std::pair<std::string, int>> taken_over_;

  Stamp stamp_;                                // of the next requests
  std::shared_ptr<const std::string> author_;  // the last one, which its changes share

  uint64_t work_ = 0;
  uint64_t limit_ = UINT64_MAX;  // of work_

  bool may_omit_changes_ = false;  // from the result; the history has them
  uint64_t spill_room_ = 0;
  std::unique_ptr<Spill> spill_;  // has all changes, if it exists
  absl::Status spill_failure_;    // Prepare returns it, whatever the request has made of it.
  bool ingested_ = false;

  Stage stage_ = Stage::kOpen;
  std::optional<std::string> configuration_;
  CommitResult result_;

  bool request_open_ = false;
  int64_t sub_ = 0;  // changes of the open request
  StoreState state_before_request_;
};

}  // namespace keelson::storage
