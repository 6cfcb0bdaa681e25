// Quota and full disks: decides which writes the member refuses, how much log it keeps, and what it
// retries when there is free space again (README, "When the disk is full").
#pragma once

#include <memory>
#include <optional>
#include <set>

#include "raft/core.h"
#include "server/node/disk_guard.h"
#include "server/node/journal.h"
#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "server/node/own_entries.h"
#include "server/node/snapshot_sender.h"
#include "server/node/store_feed.h"
#include "server/node/store_keeper.h"
#include "server/node/store_repair.h"
#include "server/node/store_switch.h"
#include "storage/wal/wal.h"

namespace keelson::server {

// Loop thread only.
class SpacePolicy {
 public:
  struct Parts {  // They outlive it.
    DiskGuard& guard;
    storage::Wal& wal;
    raft::Core& core;
    const std::unique_ptr<Machine>& machine;
    Journal& journal;
    StoreKeeper& keeper;
    SnapshotSender& snapshot_sender;
    OwnEntries& own_entries;
    StoreSwitch& store_switch;
    StoreRepair& repair;
    StoreFeed& feed;
  };
  SpacePolicy(NodeContext& context, const Parts& parts,
              std::optional<uint64_t> unwritable_generation)
      : context_(context), parts_(parts), unwritable_generation_(unwritable_generation) {}

  bool HasSpaceFor(int64_t cost);
  bool RefusesGrowth() const;
  // The bytes of the disk that a large entry may take.
  uint64_t RoomToSpill() const;
  bool HasRoomToFlush(uint64_t bytes);
  storage::Wal::Growth LogGrowth() const;
  bool StoreIsSlow() const;
  // Too much is in memory only: apply waits for the flush that runs. One that finds no room on the
  // disk is not waited for: deletes and compactions make room, and the log, which can't grow then,
  // bounds what is applied.
  bool StoreIsBehind() const;
  // Of all that is queued, before any of it is applied and answered: over SIGKILL this member never
  // goes back behind an answer. False: not written. On a copy-on-write file system even this write,
  // which grows nothing, may find the disk full; apply then waits until there is room.
  bool SaveCommit();
  void OnFlushed(raft::EntryId applied);
  // A store that is never flushed would let the log grow without a bound.
  void DropLogIfUnapplied();
  void OnRoomChanged();
  void TickSpace(Instant now);
  // Nothing is applied while the commit index cannot be written.
  bool commit_has_no_room() const { return commit_has_no_room_; }

 private:
  bool DiskHasRoomFor(int64_t cost);
  void PauseCompactionsWithoutRoom();
  void RetryWhatFoundNoRoom();
  raft::Index KeepForNewcomers(raft::Index drop);
  void DropLog(raft::Index drop);

  NodeContext& context_;
  const Parts parts_;
  const std::optional<uint64_t> unwritable_generation_;
  bool commit_has_no_room_ = false;
  Instant next_drop_{};
  std::set<raft::NodeId> newcomers_;  // They receive a snapshot, or the entries that follow it.
};

}  // namespace keelson::server
