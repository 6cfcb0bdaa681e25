// What the store and its batch share. Loop thread; while a batch is handed over, `counts`, `held`
// and both caches belong to the batch's thread.
#pragma once

#include <memory>
#include <string>

#include "storage/mvcc/codec.h"
#include "storage/mvcc/count_index.h"
#include "storage/mvcc/held_versions.h"
#include "storage/mvcc/recent_leases.h"
#include "storage/mvcc/recent_versions.h"
#include "storage/mvcc/rocks_db.h"

namespace keelson::storage {

class ViewState;

struct StoreCore {
  explicit StoreCore(std::shared_ptr<RocksDb> database)
      : db(std::move(database)),
        counts(db->options().count_bucket_keys),
        recent(db->options().recent_bytes),
        held(std::make_shared<HeldVersions>(db->options().held_keys)) {}

  // Writes about `max_bytes` of the held versions to "latest".
  absl::Status WriteHeld(uint64_t max_bytes);
  // Writes all held versions and the counts, so that a flush takes the whole of `state`.
  absl::Status CompleteMemtables();
  // All of `state` is flushed or being flushed. Returns the versions that were held.
  std::shared_ptr<HeldVersions> NoteFlush();
  void ResetGaps(int64_t revision) const;
  // Reads through `recent`. REQUIRES: no batch is open, since a batch points to its slots.
  absl::StatusOr<KeyValuePtr> GetNewest(std::string_view key);

  const std::shared_ptr<RocksDb> db;
  StoreState state;  // after the last commit
  CountIndex counts;
  RecentVersions recent;
  RecentLeases recent_leases{db->options().recent_leases};
  std::shared_ptr<HeldVersions> held;  // since the last flush began
  int64_t key_count = 0;
  std::string configuration;
  uint64_t unflushed_bytes = 0;
  uint64_t spared_bytes = 0;         // of unflushed_bytes: held versions that were never written
  uint64_t undo_bytes_at_flush = 0;  // state.undo_bytes when the last flush began
  int64_t revision_at_flush = 0;     // state.revision when the last flush began
  uint64_t superseded_bytes = 0;     // of unflushed_bytes: versions that later ones hide
  std::shared_ptr<const ViewState> view;  // of `state`; null after a commit
  bool batch_open = false;
  // Another thread writes, or has written what is never published: only `view` may be read.
  bool handed_over = false;
};

}  // namespace keelson::storage
