// Owns the parts of a node, wires them, and passes the inputs of a turn to them. Private to
// node*.cc.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "server/node/apply_loop.h"
#include "server/node/checkpoint_maker.h"
#include "server/node/early_reads.h"
#include "server/node/file_verifier.h"
#include "server/node/follow_age.h"
#include "server/node/leadership.h"
#include "server/node/learner_promoter.h"
#include "server/node/log_tie_keeper.h"
#include "server/node/peer_roster.h"
#include "server/node/raft_outbox.h"
#include "server/node/recovery.h"
#include "server/node/space_policy.h"
#include "server/node/state_check.h"
#include "server/node/store_feed.h"
#include "server/node/store_health.h"
#include "server/node/write_intake.h"

namespace keelson::server {

class Node::Impl {
 public:
  Impl(const NodeOptions& options, NodeSeams seams, Events node_events);

  absl::Status Open();
  void Start(PeerNetwork* peer_network);
  void Stop(const absl::Status& status);
  void EndTurn();
  std::optional<uint64_t> FreshnessAnchor() {
    return follow_age.Anchor(freshness->Anchor(machine->applied()), machine->facts().follow());
  }

  NodeContext context;
  const Events events;
  ClusterClock cluster_clock{context.loop};
  ApplyObservers observers;

  std::unique_ptr<storage::FileLock> lock;
  std::unique_ptr<DiskGuard> guard;
  std::unique_ptr<storage::Wal> wal;
  std::unique_ptr<LogRepair> log_repair;
  std::unique_ptr<raft::Core> core;
  std::unique_ptr<Machine> machine;
  std::unique_ptr<Journal> journal;
  std::unique_ptr<StoreKeeper> keeper;
  std::unique_ptr<Proposals> proposals;
  std::unique_ptr<Reads> reads;
  std::optional<Freshness> freshness;  // set by Open
  FollowAge follow_age;
  RevisionWaits revision_waits;
  std::unique_ptr<LeaderMoves> leader_moves;
  std::unique_ptr<LeaseTable> lease_table;
  std::unique_ptr<LeaseDesk> leases;
  std::unique_ptr<MembershipDesk> membership;
  std::unique_ptr<CallerDesk> callers;
  std::unique_ptr<WatchHub> watches;
  std::unique_ptr<SnapshotSender> snapshot_sender;
  std::unique_ptr<SnapshotReceiver> snapshot_receiver;
  std::unique_ptr<StateCheck> state_check;
  std::unique_ptr<OwnEntries> own_entries;
  std::unique_ptr<StoreSwitch> store_switch;
  std::unique_ptr<StoreRepair> repair;
  std::unique_ptr<SnapshotSender> repair_sender;  // to damaged peers

  // The controllers, which act on the parts above. Open creates them.
  std::optional<LogTieKeeper> log_tie;
  std::optional<StoreFeed> feed;
  std::optional<EarlyReads> early_reads;
  std::optional<BusyMembers> busy;
  std::optional<ForwardProbe> forward_probe;
  std::optional<RaftOutbox> outbox;
  std::optional<PeerRoster> roster;
  std::optional<LearnerPromoter> promoter;
  std::optional<SpacePolicy> space;
  std::optional<WriteIntake> writes;
  std::optional<StoreHealth> health;
  std::optional<FileVerifier> verifier;
  std::optional<CheckpointMaker> checkpoints;
  std::optional<Leadership> leadership;
  std::optional<ApplyLoop> applier;

 private:
  // node.cc
  void Fatal(const absl::Status& status);

  // node_open.cc
  absl::Status OpenOnFullDisk();
  absl::Status OpenLogAndStore();
  void MakeDiskGuard(const std::string& member_dir, bool full);
  void MakeControllers(const Recovered& recovered);

  // node_wiring.cc
  void MakeParts();
  void MakeQueues();
  void MakeLeasesAndWatches();
  LeaseDesk::Environment LeaseEnvironment();
  MembershipDesk::Environment MembershipEnvironment();
  void MakeStoreSwitch();
  void MakeSnapshotParts();
  void MakeRepairSender(SnapshotSender::Environment sending, const SnapshotSender::Limits& limits);
  void MakeStateCheck();
  void MakeRepair(const RepairRecord& record);

  // node_turn.cc
  void Pump();
  void TakePersisted();
  void TakeReady(raft::Ready ready);
  void NoteFreshness(const raft::Ready& ready);
  void Tick();
  void TickLeases(Instant now);
  void TickAlong();
  void WatchStalls();
  void CompareClocks();

  // node_peers.cc
  void OnMessage(raft::NodeId from, PeerMessage message);
  void OnClosed(raft::NodeId peer);
  void OnSnapshotChunk(raft::NodeId from, SnapshotChunk chunk);
  bool OnRepairOffer(const raft::SnapshotMeta& meta, uint64_t generation);
  void NoticeRollback(const raft::Message& message);

  bool started_ = false;
  uint64_t sealed_generation_ = 0;  // the newest snapshot that was received
  Instant stall_told_{INT64_MIN};   // of the log write that began then
  Loop::TimerId tick_timer_ = 0;
  Instant ticked_at_;
  bool heartbeat_came_ = false;  // in this turn
};

}  // namespace keelson::server
