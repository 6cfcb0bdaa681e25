// What the store and its batch share. Loop thread; while a batch is handed over, its thread is the
// writer of `buffer`, and owns `counts` and `recent_leases`.
#pragma once

#include <memory>
#include <string>

#include "storage/mvcc/codec.h"
#include "storage/mvcc/count_index.h"
#include "storage/mvcc/recent_leases.h"
#include "storage/mvcc/record_reader.h"
#include "storage/mvcc/rocks_db.h"
#include "storage/mvcc/write_buffer.h"

namespace keelson::storage {

class ViewState;

struct StoreCore {
  explicit StoreCore(std::shared_ptr<RocksDb> database)
      : db(std::move(database)),
        buffer(std::make_shared<WriteBuffer>(db)),
        counts(db->options().count_bucket_keys) {}

  // Reads the state after the last commit, whatever another thread writes.
  RecordReader reader() const;
  // Gives the counts and `at` to `meta`. They are written only for a flush.
  void SaveState(const StoreState& at, CountIndex::Sink meta);
  // Completes the active generation, so that a flush takes the whole of `state`.
  void CompleteGeneration();
  // `state` has taken a commit.
  void NoteCommit();
  // All of `state` is flushed or being flushed.
  void NoteFlush();
  void ResetGaps(int64_t revision) const;

  const std::shared_ptr<RocksDb> db;
  const std::shared_ptr<WriteBuffer> buffer;
  StoreState state;  // after the last commit
  CountIndex counts;
  RecentLeases recent_leases{db->options().recent_leases};
  int64_t key_count = 0;
  std::string configuration;
  // See MvccStore. A job that drops history reads the first.
  const std::shared_ptr<std::atomic<uint64_t>> unflushed_bytes =
      std::make_shared<std::atomic<uint64_t>>(0);
  uint64_t flush_bytes = 0;
  uint64_t unflushed_commits = 0;
  uint64_t undo_bytes_at_flush = 0;       // state.undo_bytes when the last flush began
  std::shared_ptr<const ViewState> view;  // of `state`; null after a commit
  bool batch_open = false;
  // Another thread writes, or has written what is never published: only `view` may be read.
  bool handed_over = false;
};

}  // namespace keelson::storage
