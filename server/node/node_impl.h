// The parts of a node and how they are wired. Private to node*.cc.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "server/node/cluster_clock.h"
#include "server/node/disk_guard.h"
#include "server/node/freshness.h"
#include "server/node/held_messages.h"
#include "server/node/journal.h"
#include "server/node/leader_moves.h"
#include "server/node/lease_desk.h"
#include "server/node/log_repair.h"
#include "server/node/machine.h"
#include "server/node/membership_desk.h"
#include "server/node/node.h"
#include "server/node/own_entries.h"
#include "server/node/proposals.h"
#include "server/node/reads.h"
#include "server/node/revision_waits.h"
#include "server/node/snapshot_receiver.h"
#include "server/node/snapshot_sender.h"
#include "server/node/state_check.h"
#include "server/node/store_keeper.h"
#include "server/node/store_repair.h"
#include "server/node/store_switch.h"
#include "server/node/write_limits.h"
#include "server/seams/beside.h"
#include "storage/wal/wal.h"

namespace keelson::server {

// Of whom a write is, and what its client calls it; null: this member, nothing.
struct Asker {
  const Caller* caller = nullptr;
  const RequestId* id = nullptr;
};

class Node::Impl {
 public:
  Impl(const NodeOptions& options, NodeSeams seams, Events events);
  ~Impl();

  // node_open.cc: recovery.
  absl::Status Open();

  // node.cc: life, clients.
  void Start(PeerNetwork* network);
  void Stop(const absl::Status& status);
  void Write(WriteKind kind, std::string_view request, WriteDone done, const Asker& asker = {});
  void ChangeMember(MemberChange change, MembershipDesk::Done done);
  void FillHeader(etcdserverpb::ResponseHeader* header, bool revision) const;
  NodeStatus Status() const;
  NodeCounters Counters() const;

  // node_space.cc: quota and full disks.
  bool HasSpaceFor(int64_t cost);
  bool RefusesGrowth() const;

  // node_check.cc: damaged and differing states.
  bool OutOfService() const;
  bool MaySendState() const;
  // Committed entries do not reach the store, or it has not caught up with them again.
  bool Detached() const { return feed_ != Feed::kLive; }

  // node_repair.cc
  RepairStatus RepairState() const;

  // node_turn.cc: what follows from inputs.
  void EndTurn();
  void SendWrites();
  void Tick();
  void TickAlong();

  // node_peers.cc: messages of other members.
  void OnMessage(raft::NodeId from, PeerMessage message);
  void OnClosed(raft::NodeId peer);
  void SendRaft(std::vector<raft::Message> messages);
  void FlushPeers();

  // node_snapshot.cc
  using CheckpointDone = std::function<void(absl::StatusOr<SnapshotSender::CheckpointPtr>)>;
  void MakeCheckpoint(CheckpointDone done);

  NodeOptions options;  // fitted to the disk by Open, then constant
  const WriteLimits write_limits;
  const NodeSeams seams;
  const Events events;
  Identity identity;
  uint64_t boot_id = 0;
  PeerNetwork* network = nullptr;
  SlowLog slow_log;
  NodeTimes times;
  ClusterClock cluster_clock{seams.loop};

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
  RevisionWaits revision_waits;
  std::unique_ptr<LeaderMoves> leader_moves;
  std::unique_ptr<LeaseTable> lease_table;
  std::unique_ptr<LeaseDesk> leases;
  std::unique_ptr<MembershipDesk> membership;
  std::unique_ptr<CallerDesk> callers;
  std::function<void()> on_access_change;
  std::vector<ApplyObserver*> observers;
  std::unique_ptr<WatchHub> watches;
  std::unique_ptr<SnapshotSender> snapshot_sender;
  std::unique_ptr<SnapshotReceiver> snapshot_receiver;
  std::unique_ptr<StateCheck> state_check;
  std::unique_ptr<OwnEntries> own_entries;
  std::unique_ptr<StoreSwitch> store_switch;
  std::unique_ptr<StoreRepair> repair;
  std::unique_ptr<SnapshotSender> repair_sender;  // to damaged peers

 private:
  // node_open.cc
  absl::Status OpenOnFullDisk();
  absl::Status OpenLogAndStore();
  absl::Status OpenStore();
  absl::StatusOr<raft::Configuration> StoredConfiguration() const;
  std::unique_ptr<Machine> MakeMachine(storage::OpenedStore store) const;
  absl::Status OpenLog(storage::WalRecovery* found);
  absl::Status FinishSnapshotInstall(storage::WalRecovery* found);
  absl::StatusOr<raft::InitialState> RecoverState(const storage::WalRecovery& found);
  absl::Status MakeCore(const storage::WalRecovery& found);
  void MakeParts();
  void MakeQueues();
  void MakeLeasesAndWatches();
  void LoadLeases();
  LeaseDesk::Environment LeaseEnvironment();
  MembershipDesk::Environment MembershipEnvironment();

  // node_log_repair.cc
  absl::StatusOr<std::unique_ptr<storage::Wal>> OpenOrRebuildLog(
      const storage::WalOptions& wal_options, storage::WalRecovery* found);
  void NoticeRollback(const raft::Message& message);

  // node_tie.cc
  absl::Status TieLog();
  void NoteLogLater();
  void NoteLog();
  void WarnOfIgnoredFlags();

  // node_force.cc
  absl::Status BecomeOnlyMember(storage::WalRecovery* found);

  // node_snapshot.cc
  void MakeSnapshotParts();
  std::string StoreRoot() const;
  storage::MvccOptions StoreOptions() const;
  void StartCheckpoint();
  absl::StatusOr<raft::SnapshotMeta> MetaOf(const storage::SnapshotManifest& manifest) const;
  void MakeRepairSender(SnapshotSender::Environment sending, const SnapshotSender::Limits& limits);
  absl::StatusOr<raft::Message> OfferSnapshot(raft::NodeId peer,
                                              const storage::SnapshotManifest& manifest);
  void MakeStoreSwitch();
  void AfterInstall(const raft::SnapshotMeta& meta);

  // node_space.cc
  void MakeDiskGuard(const std::string& member_dir, bool full);
  bool HasRoomToFlush(uint64_t bytes);
  void PauseCompactionsWithoutRoom();
  bool DiskHasRoomFor(int64_t cost);
  storage::Wal::Growth LogGrowth() const;
  void OnRoomChanged();
  void RetryWhatFoundNoRoom();
  void EndWatchesIfLeftBehind();
  void TickSpace(Instant now);
  bool StoreIsSlow() const;
  void TellIfSlowedDown(Instant now);
  bool SaveCommit();
  std::string_view UnfitToLead(Instant now);
  void HandOverIfUnfit(Instant now);

  // node_check.cc
  void MakeStateCheck();
  void TickCheck(Instant now);
  void VerifyFiles(Instant now);
  void OnDamage(const absl::Status& status);
  void TellOwnDamage();
  void OnDifference(const std::vector<raft::NodeId>& wrong);
  void LeaveServiceIfCorrupt();

  // node_repair.cc
  enum class Feed { kLive, kDetached, kReplaying };
  absl::Status OpenPlaceholder(const absl::Status& damage);
  void MakeRepair(const RepairRecord& record);
  void OnStoreFailed(const absl::Status& status);
  void Detach();
  void TakeCommitted(std::vector<raft::Entry> entries);
  void AfterRepairSwitch();
  void FeedFromLog();
  bool OnRepairOffer(const raft::SnapshotMeta& meta, uint64_t generation);
  void OnRepairMessage(raft::NodeId from, const RepairMessage& message);
  void OnSnapshotChunk(raft::NodeId from, SnapshotChunk chunk);
  bool IsDamagedPeer(raft::NodeId peer) const;
  void TickRepair(Instant now);

  // node.cc
  void TellReadyIfDue();
  void OnFactsChanged();
  void OnAccessChanged();
  void ReportDiscontinuity();
  Proposals::Attempt SendProposal(uint64_t sequence, const Proposals::Payload& payload);
  Proposals::Attempt AppendProposal(const Proposals::Payload& payload);
  absl::StatusOr<raft::EntryId> ProposeWithTime(Proposals::Payload payload);
  bool Admits(uint64_t sequence, size_t bytes) const;
  bool MayWait(WriteKind kind, size_t bytes) const;
  bool ProposeExpiry(const std::vector<int64_t>& ids);
  bool ProposeCheckpoints(const std::vector<LeaseCheckpoint>& checkpoints);
  std::shared_ptr<const std::string> EncodeEntry(uint64_t sequence, WriteKind kind,
                                                 std::string_view request,
                                                 const Asker& asker = {}) const;

  // node_turn.cc
  void Pump();
  void TakePersisted();
  void TakeReady(raft::Ready ready);
  void NoteFreshness(const raft::Ready& ready);
  void OnSoftState(const raft::SoftState& state);
  bool MayApply() const;
  bool StoreIsBehind() const;
  void ApplySome();
  void StartLarge();
  void AfterLarge(Instant begin);
  void Applied(AppliedSlice slice, Instant begin);
  void AfterSlice(AppliedSlice& slice, Instant begin, Instant end);
  void Answer(AppliedSlice& slice, Instant begin, Instant end);
  // Now, where Loop::Now may be the time at which the turn began.
  Instant Live() const;
  void PromoteLeasesIfDue(const AppliedSlice& slice);
  void OnFlushed(raft::EntryId applied);
  void DropLog(raft::Index drop);
  void WatchStalls();
  void Fatal(const absl::Status& status);

  // node_peers.cc
  void SendHeld();
  void SendAtOnce(std::vector<raft::Message> messages);
  PeerRefusal Admit(const PeerHello& peer) const;
  uint64_t IncarnationOf(raft::NodeId member) const;
  std::vector<KnownMember> KnownMembers() const;
  void OnRefused(const PeerFault& fault);
  void OnForward(raft::NodeId from, const ForwardProposal& forward);
  void CompareClocks();
  void UpdatePeers();
  void TellPeers();
  void PartWithRemoved();
  void PromoteLearners(Instant now);

  raft::SoftState soft_state_;
  Feed feed_ = Feed::kLive;
  raft::Index handed_out_;   // the last committed entry that the core has handed out
  absl::Status lost_store_;  // why a placeholder stands in for the store
  std::map<raft::NodeId, Instant> damaged_peers_;  // when each reported it last
  raft::Index ready_at_;                           // recovered commit: serve once it is applied
  bool caught_up_ = false;                         // with ready_at_
  bool told_ready_ = false;
  bool started_ = false;
  bool stopped_ = false;
  bool commit_has_no_room_ = false;  // to be written: nothing is applied meanwhile
  uint64_t sealed_generation_ = 0;   // the newest snapshot that was received
  uint64_t checkpoints_ = 0;
  std::optional<uint64_t> unwritable_generation_;  // of a store that was opened on a full disk
  std::vector<CheckpointDone> checkpoint_wanted_;  // of what is flushed
  Lifetime lifetime_;
  bool lease_promotion_due_ = false;
  bool peers_wait_ = false;    // more than commit notices was said to them since the last flush
  bool left_service_ = false;  // its clients were told
  bool sends_state_ = true;
  bool verifying_ = false;  // files are being read
  uint64_t verify_next_ = 0;
  Instant verify_due_;
  // The configurations in force and committed that the network was told.
  std::pair<raft::Index, raft::Index> peers_as_of_{UINT64_MAX, UINT64_MAX};
  std::map<raft::NodeId, std::vector<std::string>> peers_told_;  // by URLs; of them:
  std::map<raft::NodeId, Instant> leaving_;  // until when the network keeps them
  Instant leaderless_since_;
  CommitTimes commit_times_;
  std::optional<Instant> slowed_told_;  // that writes wait for the store
  Instant behind_since_;                // the store, as of the last tick; then if it is not
  Instant stall_told_{INT64_MIN};       // of the log write that began then
  int leaderless_ticks_ = 0;
  Instant promotion_due_;       // with NodeOptions::auto_promote, the next try
  bool promoting_ = false;      // a try is on its way
  raft::NodeId promoted_last_;  // whom the last try was about
  int removed_ticks_ = 0;       // since this member knows that it was removed
  uint64_t leader_changes_ = 0;
  NodeCounters counters_;
  HeldMessages held_;
  Loop::TimerId held_timer_ = 0;
  Loop::TimerId tick_timer_ = 0;
  Instant ticked_at_;
  bool heartbeat_came_ = false;  // in this turn
};

}  // namespace keelson::server
