// Makes frozen copies of the store, for snapshots and backups.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "raft/core.h"
#include "server/node/disk_guard.h"
#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "server/node/snapshot_sender.h"
#include "server/node/store_health.h"
#include "server/node/store_keeper.h"
#include "server/seams/beside.h"

namespace keelson::server {

using CheckpointDone = std::function<void(absl::StatusOr<SnapshotSender::CheckpointPtr>)>;

// Loop thread only.
class CheckpointMaker {
 public:
  struct Parts {  // They outlive it.
    raft::Core& core;
    const std::unique_ptr<Machine>& machine;
    StoreKeeper& keeper;
    StoreHealth& health;
    const DiskGuard& guard;
  };
  CheckpointMaker(NodeContext& context, const Parts& parts) : context_(context), parts_(parts) {}

  // Whose flushes end together share one: it costs files and time, and after a disk that was full
  // for long there may be many.
  void MakeCheckpoint(CheckpointDone done);
  // Fails if a full disk holds the flush up, because a client would wait without end.
  void MakeCheckpointForClient(CheckpointDone done);
  absl::StatusOr<raft::SnapshotMeta> MetaOf(const storage::SnapshotManifest& manifest) const;
  absl::StatusOr<raft::Message> OfferSnapshot(raft::NodeId peer,
                                              const storage::SnapshotManifest& manifest);

 private:
  struct Attempt {
    std::shared_ptr<storage::CheckpointJob> job;
    std::vector<CheckpointDone> wanted;
    // These two describe the store at the start.
    uint64_t generation = 0;
    raft::Index flushed;
  };

  void Enqueue(CheckpointDone done);
  void FailIfDiskStaysFull(std::shared_ptr<CheckpointDone> waiting);
  void StartCheckpoint();
  void Step(const Attempt& attempt);
  void Finish(const Attempt& attempt, absl::Status status);

  NodeContext& context_;
  const Parts parts_;
  uint64_t checkpoints_ = 0;
  std::vector<CheckpointDone> checkpoint_wanted_;  // Their flushes have ended.
  Lifetime lifetime_;
};

}  // namespace keelson::server
