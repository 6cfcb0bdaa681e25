// What is behind ApplyBatch: an overlay over the committed state.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "rocksdb/iterator.h"
#include "rocksdb/write_batch.h"
#include "storage/mvcc/apply_batch.h"
#include "storage/mvcc/key_overlay.h"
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

class Batch : private UndoSource {
 public:
  explicit Batch(StoreCore* core);
  ~Batch() override;

  void Expect(std::span<const std::string_view> keys) const { core_->recent.Prefetch(keys); }
  void SetStamp(Stamp stamp) { stamp_ = std::move(stamp); }
  int64_t time_ms() const { return std::max(stamp_.time_ms, state_.timeline.time_ms); }
  void BeginRequest();
  int64_t EndRequest();
  void AbortRequest();
  void LimitWork(uint64_t units) { limit_ = units == 0 ? UINT64_MAX : work_ + units; }
  bool has_work_limit() const { return limit_ != UINT64_MAX; }
  absl::Status CheckWork() { return Charge(0); }
  uint64_t work() const { return work_; }
  int64_t revision() const { return state_.revision + (sub_ > 0 ? 1 : 0); }
  int64_t compact_revision() const { return state_.compact_revision; }
  int64_t db_size() const { return static_cast<int64_t>(state_.db_size()); }

  absl::StatusOr<KeyValuePtr> Get(std::string_view key, int64_t at);
  absl::StatusOr<std::vector<KeyValuePtr>> Range(const KeyRange& range, int64_t at, uint64_t limit);
  absl::StatusOr<int64_t> Count(const KeyRange& range, int64_t at);
  absl::StatusOr<PutResult> Put(std::string_view key, std::string_view value, int64_t lease);
  absl::StatusOr<KeyValuePtr> Delete(std::string_view key);
  absl::Status ForEachVersion(KeyRange range,
                              absl::FunctionRef<absl::Status(const VersionPtr&)> visit);
  absl::StatusOr<int64_t> DeleteRange(const KeyRange& range,
                                      const std::function<void(const KeyValue&)>& removed);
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
  using Entry = KeyOverlay::Entry;
  // What a change of the open request overwrote.
  struct Overwritten {
    Entry* entry = nullptr;
    VersionPtr version;
    bool changed = false;
  };
  struct PendingChange {
    Change change;
    VersionPtr previous;  // what the undo record holds
    uint64_t bytes_before = 0;
  };

  // The entry of `key`, read at its first use.
  absl::StatusOr<Entry*> Load(std::string_view key);
  // The newest version that counts: null also for a tombstone that the compaction revision covers.
  absl::StatusOr<VersionPtr> Current(std::string_view key);
  VersionPtr IfItCounts(VersionPtr version) const;
  absl::StatusOr<VersionPtr> ReadUndo(Revision superseded_by, std::string_view key) override;
  absl::Status CheckRevision(int64_t at) const;
  absl::StatusOr<VersionPtr> VersionAt(const Stored& latest);
  // Calls visit(key, version) in key order for each record of the range, until it returns false or
  // an error. It may leave out keys that do not exist at `at`.
  template <typename Visit>
  absl::Status Walk(const KeyRange& range, int64_t at, Visit visit);

  // Makes `version` (mod and kv set) the newest of the key at `at`.
  void Install(Entry* at, std::shared_ptr<Version> version, VersionPtr previous);
  void MoveAttachment(std::string_view key, int64_t from, int64_t to);
  void KeepRequest();
  void NoteStamp();

  size_t GuessEncodedBytes() const;
  absl::Status StopHoldingIfMuch(size_t batch_bytes);
  void EncodeLatest(rocksdb::WriteBatch* out);
  void EncodeChanges(rocksdb::WriteBatch* out);
  void NoteSuperseded(const PendingChange& pending);
  void EncodeRaw(Family family, const RawOverlay& overlay, rocksdb::WriteBatch* out) const;
  void EncodeRecords(rocksdb::WriteBatch* out) const;
  void NoteKey(std::string_view key, bool exists);
  void NoteChanges();
  void NoteLatest();
  absl::Status Charge(uint64_t units);

  // batch_spill.cc
  absl::Status SpillIfLarge();
  absl::Status SpillPending();
  void ForgetPending();
  void AbortSpilled();
  absl::Status PrepareSpilled();
  absl::Status NoteSpilled();

  StoreCore* const core_;
  RecordReader reader_;                   // of the committed state
  std::unique_ptr<LiveScan> lease_keys_;  // Leases that end together share it.
  const int64_t base_revision_;
  StoreState state_;  // with the finished requests and, but for revision, the open one
  KeyOverlay overlay_;
  RawOverlay leases_;
  RawOverlay attachments_;
  RawOverlay meta_;
  std::vector<PendingChange> pending_;  // in revision order
  // Keys that TakeOver has brought (1) or removed (-1), for the counts.
  std::vector<std::pair<std::string, int>> taken_over_;

  Stamp stamp_;  // of the next requests
  // Each holds from its revision up to that of the next one.
  std::vector<std::pair<int64_t, Stamp>> stamps_;

  uint64_t work_ = 0;
  uint64_t limit_ = UINT64_MAX;  // of work_

  uint64_t spill_room_ = 0;
  std::unique_ptr<Spill> spill_;  // has the changes before `pending_`
  absl::Status spill_failure_;    // Prepare returns it, whatever the request has made of it.
  bool ingested_ = false;

  bool prepared_ = false;
  uint64_t written_bytes_ = 0;
  uint64_t spared_bytes_ = 0;      // of held versions that it replaced
  uint64_t superseded_bytes_ = 0;  // by this batch, of what is unflushed
  std::optional<std::string> configuration_;
  CommitResult result_;

  bool request_open_ = false;
  int64_t sub_ = 0;  // changes of the open request
  StoreState state_before_request_;
  std::vector<Overwritten> log_;  // one for each pending change of the open request
};

}  // namespace keelson::storage
