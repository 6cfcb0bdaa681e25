#include "server/node/stall_detector.h"

#include <algorithm>
#include <utility>

#include "raft/quorum.h"

namespace keelson::server {

void StallDetector::Tick(const Sample& sample) {
  if (std::exchange(quorum_heard_, sample.quorum_heard) != sample.quorum_heard) {
    unconfirmed_ticks_ = 0;
  } else if (!sample.core.leader.IsNone()) {
    ++unconfirmed_ticks_;
  }
  store_blocked_ticks_ = sample.store_blocked ? store_blocked_ticks_ + 1 : 0;
  if (std::exchange(overdue_entry_, sample.overdue_entry) != sample.overdue_entry)
    overdue_ticks_ = 0;
  if (!overdue_entry_.IsNone()) ++overdue_ticks_;
  unanswered_probe_ticks_ = sample.unanswered_probe_ticks;
  TickLog(sample);
  TickCommit(sample);
}

void StallDetector::TickLog(const Sample& sample) {
  const raft::StateView& core = sample.core;
  const raft::Index reached = std::min(core.hard.commit, core.durable);
  if (std::exchange(log_.reached, reached) != reached) log_.idle_ticks = 0;
  log_.waits_for_disk = core.durable < core.last.index;
  log_.lacks_room = sample.lacks_room;

  if (reached >= log_.target) {
    // An old target does not prove that the member has caught up.
    if (log_.behind_ticks < timeout_) log_.stalled = false;
    log_.target = sample.leader_commit;
    log_.behind_ticks = 0;
    return;
  }
  // A member that is busy applying holds its leader back on purpose.
  if (core.leader.IsNone() || core.handed_out < reached) return;
  ++log_.behind_ticks;
  if (++log_.idle_ticks >= timeout_ || log_.behind_ticks >= kSlowFactor * timeout_)
    log_.stalled = true;
}

void StallDetector::TickCommit(const Sample& sample) {
  const raft::StateView& core = sample.core;
  should_resign_ = false;
  // A voter that catches up brings the next commit closer.
  uint64_t progress = core.hard.commit.value();
  for (const raft::PeerStatus& peer : core.peers) {
    if (!peer.learner) progress += std::min(peer.match, core.hard.commit).value();
  }
  const bool waits = core.role == raft::RoleKind::kLeader && core.last.index > core.hard.commit &&
                     core.applied == core.hard.commit;
  if (!waits || progress != commit_.progress) {
    commit_ = {};
    commit_.progress = progress;
    return;
  }
  if (sample.quorum_is_busy && ++commit_.busy_ticks < kBusyFactor * timeout_) return;

  // Slow followers also withhold their acknowledgements, but they never need a probe.
  raft::NodeSet active;
  for (const raft::PeerStatus& peer : core.peers) {
    if (peer.recently_active) active.insert(peer.id);
    if (peer.mode == raft::ProgressMode::kProbe) commit_.lossy.insert(peer.id);
    if (peer.mode == raft::ProgressMode::kSnapshot || peer.match > core.hard.commit)
      commit_.lossy.erase(peer.id);
  }
  const bool reaches_quorum = raft::HasQuorum(
      core.configuration, [this](raft::NodeId id) { return !commit_.lossy.contains(id); });
  commit_.stalled = ++commit_.idle_ticks >= (reaches_quorum ? kSlowFactor : 1) * timeout_;
  should_resign_ = commit_.stalled && !reaches_quorum &&
                   raft::HasQuorum(core.configuration,
                                   [&active](raft::NodeId id) { return active.contains(id); });
}

std::optional<std::string_view> StallDetector::cause() const {
  if (store_blocked_ticks_ >= kSlowFactor * timeout_)
    return "the store cannot be written; check the disk";
  if (overdue_ticks_ >= kSlowFactor * timeout_)
    return "a large change takes much longer than on the leader; check the disk";
  if (log_.stalled && log_.lacks_room) {
    return "the disk has no room for the leader's entries or its snapshot; the member's log "
           "names the sizes; free or add disk space";
  }
  if (log_.stalled) {
    return log_.waits_for_disk
               ? "the log is not written in time; check the disk"
               : "the leader's entries do not arrive in time; check the network and its MTU";
  }
  if (commit_.stalled)
    return "no quorum stores new entries; check the network, its MTU and the other members' disks";
  if (unconfirmed_ticks_ >= timeout_)
    return "no quorum confirms this member's messages; check the network in both directions";
  if (unanswered_probe_ticks_ >= timeout_)
    return "large messages do not reach the leader; check the network and its MTU";
  return std::nullopt;
}

}  // namespace keelson::server
