#include "server/node/space_policy.h"

#include <algorithm>
#include <chrono>

#include "raft/quorum.h"

namespace keelson::server {
namespace {

// A reader, a busy file or a restart can cut short the drop that follows a compaction.
constexpr Duration kDropInterval = std::chrono::seconds(10);

// The size of `bytes` of the write buffer as a table file, with its index and filter, at most.
uint64_t TableBytes(uint64_t bytes) { return bytes + bytes / 16; }

}  // namespace

bool SpacePolicy::HasSpaceFor(int64_t cost) {
  if (RefusesGrowth() || !DiskHasRoomFor(cost)) return false;
  if (context_.options.quota_bytes < 0) return true;
  if (parts_.machine->db_size() + cost < context_.options.quota_bytes) return true;
  parts_.own_entries.RaiseQuotaAlarm();
  return false;
}

bool SpacePolicy::RefusesGrowth() const {
  if (parts_.guard.full()) return true;
  const ClusterFacts& facts = parts_.machine->facts();
  if (facts.alarms().empty()) return false;
  if (facts.HasAlarm(AlarmKind::kNoSpace)) return true;
  return !raft::HasQuorum(parts_.core.configuration(), [&facts](raft::NodeId id) {
    return !facts.HasAlarm(id.value(), AlarmKind::kDiskFull);
  });
}

uint64_t SpacePolicy::RoomToSpill() const {
  const uint64_t taken = TableBytes(parts_.keeper.unwritten_bytes()) +
                         parts_.machine->store().compacting_bytes() +
                         context_.options.disk_reserve_bytes;
  if (parts_.guard.full() || !parts_.guard.HasRoomFor(taken)) return 0;
  return parts_.guard.free_bytes() - taken;
}

bool SpacePolicy::HasRoomToFlush(uint64_t bytes) {
  if (!parts_.guard.HasRoomFor(TableBytes(bytes))) {
    parts_.guard.FoundNoSpace();
    return false;
  }
  // Else it waits for the compactions that run.
  return parts_.guard.HasRoomFor(TableBytes(bytes) + parts_.machine->store().compacting_bytes());
}

storage::Wal::Growth SpacePolicy::LogGrowth() const {
  const uint64_t segment = context_.options.wal_segment_bytes;
  uint64_t room = segment + context_.options.disk_reserve_bytes;
  // Spares are made while a flush runs, and must not take the space that the flush needs.
  if (parts_.keeper.flushes()) {
    const uint64_t spares = storage::WalOptions().ready_segments * segment;
    room = std::max(room, spares + TableBytes(parts_.keeper.unwritten_bytes()));
  }
  return !parts_.guard.full() && parts_.guard.HasRoomFor(room) ? storage::Wal::Growth::kAllowed
                                                               : storage::Wal::Growth::kNone;
}

bool SpacePolicy::StoreIsSlow() const {
  return parts_.keeper.flushes() &&
         context_.write_limits.StoreIsSlow(parts_.keeper.unwritten_bytes());
}

bool SpacePolicy::StoreIsBehind() const {
  return parts_.keeper.flushes() &&
         !context_.write_limits.MayApply(parts_.keeper.unwritten_bytes());
}

bool SpacePolicy::SaveCommit() {
  const raft::Index queued(parts_.machine->applied().value() + parts_.machine->backlog());
  const absl::Status status = parts_.wal.WriteCommit(queued);
  if (status.ok()) return true;
  if (!absl::IsResourceExhausted(status)) {
    context_.fatal(status);
    return false;
  }
  commit_has_no_room_ = true;
  parts_.guard.FoundNoSpace();
  return false;
}

void SpacePolicy::OnFlushed(raft::EntryId applied) {
  // Behind what is flushed the log is kept for members that lag, up to either limit.
  const uint64_t by_count =
      applied.index.value() - std::min(applied.index.value(), context_.options.keep_log_entries);
  const uint64_t by_bytes = parts_.wal.LastBeyond(context_.options.keep_log_bytes).value();
  if (parts_.repair.holds_log()) return;
  DropLog(KeepForNewcomers(std::min(raft::Index(std::max(by_count, by_bytes)), applied.index)));
}

// Without the entries that were written during its snapshot, a member would need the next one at
// once. The log may grow to the size of the store, beyond which another snapshot is cheaper.
raft::Index SpacePolicy::KeepForNewcomers(raft::Index drop) {
  const raft::StateView view = parts_.core.View();
  const std::set<raft::NodeId> before = std::exchange(newcomers_, {});
  raft::Index needless = drop;
  for (const raft::PeerStatus& peer : view.peers) {
    const bool is_new = peer.mode == raft::ProgressMode::kSnapshot || before.contains(peer.id);
    const bool receives = is_new && context_.peers.Connected(peer.id, PeerChannel::kSnapshot);
    if (peer.match >= drop || !(receives || parts_.snapshot_sender.ResumableAt(peer.id))) continue;
    newcomers_.insert(peer.id);
    needless = std::min(needless, peer.match);
  }
  const uint64_t margin = 4 * context_.options.keep_log_bytes;
  if (newcomers_.empty() || !parts_.guard.HasRoomFor(margin + context_.options.disk_reserve_bytes))
    return drop;
  const uint64_t limit = margin + parts_.machine->store().disk_bytes();
  return std::clamp(parts_.wal.LastBeyond(limit), needless, drop);
}

void SpacePolicy::DropLogIfUnapplied() {
  if (parts_.feed.stopped() && !parts_.repair.holds_log() && !parts_.store_switch.installing()) {
    DropLog(std::min(parts_.wal.LastBeyond(4 * context_.options.keep_log_bytes),
                     parts_.core.applied()));
  }
}

void SpacePolicy::OnRoomChanged() {
  if (context_.stopped) return;
  if (parts_.guard.full()) parts_.snapshot_sender.DropKept();
  RetryWhatFoundNoRoom();
  PauseCompactionsWithoutRoom();
  if (parts_.feed.caught_up()) parts_.own_entries.TellIfDiskIsFull(parts_.guard.full());
}

void SpacePolicy::TickSpace(Instant now) {
  const bool active = parts_.guard.Tick(now);
  parts_.machine->store().ReleaseFlushed();
  if (now >= next_drop_) {
    next_drop_ = now + kDropInterval;
    parts_.keeper.WantDrop();
  }
  RetryWhatFoundNoRoom();
  if (parts_.guard.full()) parts_.snapshot_sender.DropKept();
  if (active) PauseCompactionsWithoutRoom();
  if (parts_.feed.caught_up()) parts_.own_entries.TellIfDiskIsFull(parts_.guard.full());
}

// What is still in memory has to fit on the disk too, and the disk is looked at only now and then.
bool SpacePolicy::DiskHasRoomFor(int64_t cost) {
  const uint64_t unwritten = parts_.machine->store().flush_bytes() + static_cast<uint64_t>(cost);
  if (parts_.guard.HasRoomFor(TableBytes(unwritten) + context_.options.disk_reserve_bytes / 2))
    return true;
  parts_.guard.FoundNoSpace();
  return false;
}

// A compaction that finds no room for its output is work for nothing, and takes the room of
// flushes. Comes after RetryWhatFoundNoRoom, so that a flush that waited has the room first.
void SpacePolicy::PauseCompactionsWithoutRoom() {
  storage::MvccStore& store = parts_.machine->store();
  const uint64_t flush = parts_.keeper.flushes() ? TableBytes(parts_.keeper.unwritten_bytes()) : 0;
  const uint64_t beside = flush + context_.options.disk_reserve_bytes / 4;
  store.PauseCompactions(!parts_.guard.HasRoomFor(store.disk_bytes() + beside) &&
                         !parts_.guard.HasRoomFor(store.next_compaction_bytes() + beside));
  // Rewrites of values may take half of the last room, because only they bring more of it back.
  const uint64_t taken = flush + store.compacting_bytes();
  const uint64_t room = parts_.guard.HasRoomFor(taken) ? parts_.guard.free_bytes() - taken : 0;
  store.SetDiskRoom(room - std::min(room / 2, beside - flush), parts_.guard.full());
}

void SpacePolicy::RetryWhatFoundNoRoom() {
  commit_has_no_room_ = false;
  parts_.journal.Retry();
  if (parts_.guard.full()) parts_.keeper.WantDrop();
  // Before the retry, because a flush of this store would report a full disk again.
  if (!parts_.guard.full() && unwritable_generation_ == parts_.machine->generation())
    parts_.keeper.MarkSpent();
  if (!parts_.store_switch.installing()) parts_.keeper.Retry();
  if (!parts_.feed.stopped()) parts_.store_switch.ReopenIfSpent();
}

void SpacePolicy::DropLog(raft::Index drop) {
  if (drop.Next() <= parts_.core.first_index()) return;
  if (!parts_.core.Compact(drop.Next()).ok())
    return;  // nothing changed: tried again at the next flush
  parts_.wal.Release(drop);
  parts_.journal.Upkeep(LogGrowth());
}

}  // namespace keelson::server
