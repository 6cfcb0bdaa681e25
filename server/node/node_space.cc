// Quota and full disks: what the member refuses, tells the cluster, and takes up again when there
// is room (README, "When the disk is full").
#include <string_view>
#include <utility>

#include "raft/quorum.h"
#include "server/node/log_caller.h"
#include "server/node/node_impl.h"

namespace keelson::server {
namespace {

// What `bytes` of a memtable take up as a table file: no more but for what describes its blocks.
uint64_t TableBytes(uint64_t bytes) { return bytes + bytes / 16; }

}  // namespace

void Node::Impl::MakeDiskGuard(const std::string& member_dir, bool full) {
  DiskGuard::Environment environment;
  environment.runner = seams.runner;
  environment.logger = seams.logger;
  environment.fs = seams.fs;
  environment.dir = member_dir;
  environment.on_change = [this](bool) { OnRoomChanged(); };
  environment.on_failed = [this](const absl::Status& status) { Fatal(status); };
  DiskGuard::Limits limits;
  limits.reserve_bytes = options.disk_reserve_bytes;
  limits.floor_bytes = options.disk_reserve_bytes / 2;
  guard = std::make_unique<DiskGuard>(std::move(environment), limits, full);
}

bool Node::Impl::HasRoomToFlush(uint64_t bytes) {
  if (!guard->HasRoomFor(TableBytes(bytes))) {
    guard->FoundNoSpace();
    return false;
  }
  // Else it waits for the compactions that run.
  return guard->HasRoomFor(TableBytes(bytes) + machine->store().compacting_bytes());
}

// A compaction that finds no room for its output is work for nothing, and takes the room of
// flushes. Comes after RetryWhatFoundNoRoom, so that a flush that waited has the room first.
void Node::Impl::PauseCompactionsWithoutRoom() {
  storage::MvccStore& store = machine->store();
  const uint64_t flush = keeper->flushes() ? TableBytes(keeper->unwritten_bytes()) : 0;
  const uint64_t beside = flush + options.disk_reserve_bytes / 4;
  store.PauseCompactions(!guard->HasRoomFor(store.disk_bytes() + beside) &&
                         !guard->HasRoomFor(store.next_compaction_bytes() + beside));
}

storage::Wal::Growth Node::Impl::LogGrowth() const {
  const uint64_t room = options.wal_segment_bytes + options.disk_reserve_bytes;
  return !guard->full() && guard->HasRoomFor(room) ? storage::Wal::Growth::kAllowed
                                                   : storage::Wal::Growth::kNone;
}

// Of all that is queued, before any of it is applied and answered: over SIGKILL this member never
// goes back behind an answer. False: not written. On a copy-on-write file system even this write,
// which grows nothing, may find the disk full; apply then waits until there is room.
bool Node::Impl::SaveCommit() {
  const raft::Index queued(machine->applied().value() + machine->backlog());
  const absl::Status status = wal->WriteCommit(queued);
  if (status.ok()) return true;
  if (!absl::IsResourceExhausted(status)) {
    Fatal(status);
    return false;
  }
  commit_has_no_room_ = true;
  guard->FoundNoSpace();
  return false;
}

void Node::Impl::OnRoomChanged() {
  if (stopped_) return;
  if (guard->full()) snapshot_sender->DropKept();
  RetryWhatFoundNoRoom();
  PauseCompactionsWithoutRoom();
  if (caught_up_) own_entries->TellIfDiskIsFull(guard->full());
}

void Node::Impl::RetryWhatFoundNoRoom() {
  commit_has_no_room_ = false;
  journal->Retry();
  if (guard->full()) keeper->WantDrop();
  // Before the retry, because a flush of this store would report a full disk again.
  if (!guard->full() && unwritable_generation_ == machine->generation()) keeper->MarkSpent();
  if (!store_switch->installing()) keeper->Retry();
  if (feed_ != Feed::kDetached) store_switch->ReopenIfSpent();
}

// A follower that cannot write its log keeps its leader, so its watches would fall silent.
void Node::Impl::EndWatchesIfLeftBehind() {
  if (!guard->full() || core->IsLeader() || core->leader().IsNone()) return;
  const std::optional<uint64_t> anchor = freshness->Anchor(machine->applied());
  if (!anchor || Freshness::AgeOf(*anchor, seams.loop->BootNanos()) > 3 * options.election_timeout)
    watches->OnNoLeaderFor3Timeouts();
}

void Node::Impl::TickSpace(Instant now) {
  const bool active = guard->Tick(now);
  RetryWhatFoundNoRoom();
  if (active) PauseCompactionsWithoutRoom();
  if (caught_up_) own_entries->TellIfDiskIsFull(guard->full());
  HandOverIfUnfit(now);
  EndWatchesIfLeftBehind();
  TellIfSlowedDown(now);
}

bool Node::Impl::StoreIsSlow() const {
  return keeper->flushes() && write_limits.StoreIsSlow(keeper->unwritten_bytes());
}

void Node::Impl::TellIfSlowedDown(Instant now) {
  constexpr Duration kInterval = std::chrono::seconds(10);
  if (!proposals->has_held_back() || !StoreIsSlow()) return;
  if (slowed_told_ && now - *slowed_told_ < kInterval) return;
  slowed_told_ = now;
  seams.logger->Warn(kNodeCaller,
                     "large writes are slowed down: the disk is slower than they come in",
                     {{"unflushed-bytes", keeper->unwritten_bytes()},
                      {"waiting-writes", uint64_t{proposals->size()}},
                      {"waiting-bytes", uint64_t{proposals->bytes()}}});
}

bool Node::Impl::RefusesGrowth() const {
  if (guard->full()) return true;
  const ClusterFacts& facts = machine->facts();
  if (facts.alarms().empty()) return false;
  if (facts.HasAlarm(AlarmKind::kNoSpace)) return true;
  return !raft::HasQuorum(core->configuration(), [&facts](raft::NodeId id) {
    return !facts.HasAlarm(id.value(), AlarmKind::kDiskFull);
  });
}

// What is still in memory has to fit on the disk too, and the disk is looked at only now and then.
bool Node::Impl::DiskHasRoomFor(int64_t cost) {
  const uint64_t unwritten = machine->store().flush_bytes() + static_cast<uint64_t>(cost);
  if (guard->HasRoomFor(TableBytes(unwritten) + options.disk_reserve_bytes / 2)) return true;
  guard->FoundNoSpace();
  return false;
}

bool Node::Impl::HasSpaceFor(int64_t cost) {
  if (RefusesGrowth() || !DiskHasRoomFor(cost)) return false;
  if (options.quota_bytes < 0) return true;
  if (machine->db_size() + cost < options.quota_bytes) return true;
  own_entries->RaiseQuotaAlarm();
  return false;
}

// Why another member should lead; empty: nothing speaks against this one. A leader whose disk is
// full or hangs would hold up writes that the others can take; one whose state is wrong would send
// it.
std::string_view Node::Impl::UnfitToLead(Instant now) {
  if (!StoreIsBehind()) behind_since_ = now;
  if (guard->full()) return "hands leadership over: its disk is full";
  if (OutOfService()) return "hands leadership over: its data is corrupt";
  const bool hangs = now - behind_since_ > 10 * options.election_timeout;
  return hangs ? "hands leadership over: its store can't be written" : "";
}

void Node::Impl::HandOverIfUnfit(Instant now) {
  const std::string_view why = UnfitToLead(now);
  if (why.empty() || !core->IsLeader()) return;
  const raft::StateView view = core->View();
  if (!view.transfer_target.IsNone()) return;
  const raft::PeerStatus* best = nullptr;
  for (const raft::PeerStatus& peer : view.peers) {
    const bool takes_over = view.configuration.IsVoter(peer.id) && peer.recently_active &&
                            !IsDamagedPeer(peer.id) &&
                            !machine->facts().HasAlarm(peer.id.value(), AlarmKind::kDiskFull) &&
                            !machine->facts().HasAlarm(peer.id.value(), AlarmKind::kCorrupt);
    if (takes_over && (best == nullptr || peer.match > best->match)) best = &peer;
  }
  if (best == nullptr) return;
  seams.logger->Warn(kNodeCaller, why, {{"to", Hex(best->id.value())}});
  // Refused where it is about to end anyway.
  (void)core->TransferLeadership(best->id);
}

}  // namespace keelson::server
