// The effects of a run of log entries, gathered and then committed all at once.
//
//        BeginRequest            Put/Delete/...            EndRequest
//   idle ------------> request open ------+------> request open ------------> idle -> Commit
//                          |              AbortRequest (nothing of it remains)  ^
//                          +----------------------------------------------------+
//
// Everything read through the batch sees its own earlier changes, those of the open request too.
// One batch at a time; the store must outlive it. Dropping a batch that wrote nothing leaves the
// store as it was.
//
// Large requests: a limit of work tells them apart before they hold up the loop. Such a request
// gets a batch of its own, which another thread fills and writes:
//
//   NewBatch --HandOver--> requests, Prepare (one other thread) --> Publish (loop)
//
// From HandOver to Publish the store answers from the state before the batch, and starts no flush:
// what Prepare wrote is neither visible nor durable until Publish, and then all of it is.
//
// If such a batch deletes more than fits into MvccOptions::spill_bytes, it spills: its changes move
// to files. Ingest then comes between Prepare and Publish, and makes all of them durable at once.
//
// Thread rule: the loop, and between HandOver and Publish one other thread; never two at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/mvcc/stamp.h"
#include "storage/mvcc/types.h"

namespace keelson::storage {

struct PutResult {
  KeyValuePtr prev;  // null where the key did not exist
  KeyValuePtr now;
};

// Whether a call of a batch failed because the request goes beyond the limit of work.
bool IsTooMuchWork(const absl::Status& status);

// Stands for changes that were too many for memory. The history has them.
struct SpilledChanges {
  int64_t first_revision = 0;
  ChangeTotals totals = {};
};

struct CommitResult {
  std::vector<Change> changes;                 // in revision order
  int64_t revision = 0;                        // the store's, after the commit
  std::optional<SpilledChanges> spilled = {};  // If it is set, `changes` is empty.
  uint64_t cold_reads = 0;  // of single keys that were in the files, but not in the cache
};

class Batch;
struct StoreCore;

class ApplyBatch {
 public:
  // Made by MvccStore::NewBatch.
  explicit ApplyBatch(StoreCore* core);
  ~ApplyBatch();

  // Names keys that the next requests will probably write, so that their versions come into the
  // processor's cache side by side instead of one after the other. Changes no result.
  void Expect(std::span<const std::string_view> keys) const;

  // Sets the time and the author of the next requests. A time before that of the store is raised.
  void SetStamp(Stamp stamp);
  // The time that a revision made now gets; 0 if no request has carried a time.
  int64_t time_ms() const;

  // From now on, the store writes a large value only once. Programs that know only store format 2
  // cannot open it any more. REQUIRES: no request.
  void KeepLargeValuesApart();

  void BeginRequest();
  // Returns the store's revision after the request: one more than before iff it changed a key.
  int64_t EndRequest();
  // Takes back what the request did, leases and meta blobs included.
  void AbortRequest();

  // The calls from here on may do that much more work (0: any amount), in units of about a
  // microsecond. Beyond it Get, Range, Count, Put, Delete, DeleteRange and LeaseKeys fail with
  // IsTooMuchWork, and the request must be aborted. No clock is read: what was done before decides.
  // Members reach the limit at different calls, even for a key that the batch has read before, so
  // a caller must pass the error on.
  void LimitWork(uint64_t units);
  bool has_work_limit() const;
  // Work done since the batch was made, with or without a limit.
  uint64_t work() const;

  // The revision before the open request, plus one once the request has changed a key: what an
  // inner response of a transaction states.
  int64_t revision() const;
  int64_t compact_revision() const;
  // Logical bytes kept, the batch included.
  int64_t db_size() const;

  // Null where the key does not exist. `at` <= 0: now. OutOfRange like ReadView.
  absl::StatusOr<KeyValuePtr> Get(std::string_view key, int64_t at = 0);
  // Ascending; at most `limit` keys (0: all).
  absl::StatusOr<std::vector<KeyValuePtr>> Range(const KeyRange& range, int64_t at = 0,
                                                 uint64_t limit = 0);
  // Shows the present pairs of the range in key order, until `visit` returns an error. It holds
  // only a few of them at a time. `visit` may change the key that it is shown, but no later one.
  using PairVisitor = absl::FunctionRef<absl::Status(const KeyValueRef& pair)>;
  absl::Status ForEach(const KeyRange& range, PairVisitor visit);
  absl::StatusOr<int64_t> Count(const KeyRange& range, int64_t at = 0);

  // REQUIRES: an open request; key not empty. Errors: DataLoss, IsTooMuchWork.
  absl::StatusOr<PutResult> Put(std::string_view key, std::string_view value, int64_t lease);
  // The same with the create revision and the version of `pair`, whatever the key had before: for
  // a copy of a store that has compacted the earlier versions.
  absl::StatusOr<PutResult> PutCopy(const KeyValueRef& pair);
  // The removed version, null where there was none.
  absl::StatusOr<KeyValuePtr> Delete(std::string_view key);
  // Removes every key of the range, and returns their number. Shows each one to `removed`, which
  // may be empty, in key order.
  absl::StatusOr<int64_t> DeleteRange(const KeyRange& range,
                                      const std::function<void(const KeyValueRef&)>& removed = {});

  // History below `revision` is gone for every later read, at once. Physical removal is a
  // background matter. REQUIRES: compact_revision() < revision <= revision(), no change in the
  // open request.
  absl::Status SetCompactRevision(int64_t revision);

  // The store's revision rises by `revisions`, none of which changed anything, and all history up
  // to there counts as compacted: for a store that takes the place of one that had gone further.
  // REQUIRES: no request, revisions > 0.
  void SkipRevisions(int64_t revisions);

  // Makes `pair` the newest version of `key` as it is, changed at `at`; null: the key is gone. No
  // history comes of it. For an empty store that is filled from elsewhere: SkipRevisions has to
  // raise the revision to the newest `at` before anybody reads. REQUIRES: no request.
  absl::Status TakeOver(Revision at, std::string_view key, const KeyValue* pair);

  // Lease records are opaque. Attachments follow from Put and Delete; DeleteLease does not touch
  // them: delete LeaseKeys(id) first.
  void PutLease(int64_t id, std::string_view record);
  void DeleteLease(int64_t id);
  absl::StatusOr<std::optional<std::string>> GetLease(int64_t id);
  // The keys attached to a lease, ascending from `from` on; at most `limit` (0: all).
  absl::StatusOr<std::vector<std::string>> LeaseKeys(int64_t id, std::string_view from = {},
                                                     size_t limit = 0);
  // The first of them that is not below `from`. Counts as work, as LeaseKeys does.
  absl::StatusOr<std::optional<std::string>> NextLeaseKey(int64_t id, std::string_view from);

  // Small named blobs (alarms, members, cluster version...).
  void PutMeta(std::string_view name, std::string_view value);
  void DeleteMeta(std::string_view name);
  absl::StatusOr<std::optional<std::string>> GetMeta(std::string_view name);

  // Another thread goes on with the batch from here. REQUIRES: nothing was done with it yet. Loop
  // thread. The batch may spill into `disk_room` bytes. It then fails as a whole if a request is
  // aborted that has spilled and was not the first to change a key.
  void HandOver(uint64_t disk_room = 0);
  // The batch will not spill. REQUIRES: it has not done so yet.
  void KeepInMemory();
  // False only if no key of the range has changed. REQUIRES: before Prepare.
  bool MayHaveChanged(const KeyRange& range) const;

  // First half of a commit: writes everything at once, together with `applied` and, where it
  // changed, the applied Raft configuration (opaque).
  // REQUIRES: no open request; applied.index >= the store's applied().index.
  // Errors: DataLoss or ResourceExhausted; the store must then be closed and opened again. The same
  // holds for a batch that is dropped between Prepare and Publish.
  absl::Status Prepare(raft::EntryId applied, std::optional<std::string> configuration);
  // After Prepare: whether Ingest must run before Publish.
  bool needs_ingest() const;
  // Flushes the store, and adds the batch's files to it. Any thread. Errors as from Prepare.
  // REQUIRES: every BackgroundJob that flushes, drops history or makes a checkpoint has run.
  absl::Status Ingest();
  // Second half, on the loop: what was written is the store's state. The batch is spent.
  // REQUIRES: Prepare returned OK.
  CommitResult Publish();

  // Both.
  absl::StatusOr<CommitResult> Commit(raft::EntryId applied,
                                      std::optional<std::string> configuration = {}) {
    if (auto status = Prepare(applied, std::move(configuration)); !status.ok()) return status;
    return Publish();
  }

 private:
  const std::unique_ptr<Batch> batch_;
};

}  // namespace keelson::storage
