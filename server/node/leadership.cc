#include "server/node/leadership.h"

#include <optional>
#include <string>
#include <string_view>

#include "server/apply/errors.h"
#include "server/node/log_caller.h"
#include "server/node/timeouts.h"

namespace keelson::server {

Leadership::Leadership(NodeContext& context, const Parts& parts)
    : context_(context),
      parts_(parts),
      stalls_(ScaleTimeout(context.options.stall_timeout, context.options.election_timeout) /
              context.options.heartbeat) {}

void Leadership::OnSoftState(const raft::SoftState& state) {
  const bool led = soft_state_.role == raft::RoleKind::kLeader;
  const bool leads = state.role == raft::RoleKind::kLeader;
  if (state.leader != soft_state_.leader) {
    if (!state.leader.IsNone()) ++leader_changes_;
    leaderless_since_ = state.leader.IsNone() ? context_.loop->Now() : Instant{INT64_MAX};
    leaderless_ticks_ = 0;
    const bool lost = state.leader.IsNone();
    const uint64_t leader = (lost ? soft_state_ : state).leader.value();
    const MemberFacts* const known = parts_.machine->facts().FindMember(leader);
    context_.logger->Info(kNodeCaller, lost ? "lost the leader" : "found a leader",
                          {{"leader", Hex(leader)},
                           {"name", known == nullptr ? std::string() : known->name},
                           {"term", state.term.value()}});
  }
  const bool new_reign = leads && (!led || state.term != soft_state_.term);
  soft_state_ = state;
  if (led && (!leads || new_reign)) {
    parts_.leases.OnDemoted();
    parts_.snapshot_sender.EndReign();
  }
  if (new_reign) lease_promotion_due_ = true;
  if (!leads) lease_promotion_due_ = false;
  if (!led && !leads) return;
  if (led != leads) {
    context_.logger->Info(kNodeCaller, leads ? "became leader" : "stepped down",
                          {{"term", state.term.value()}});
  }
}

void Leadership::PromoteLeasesIfDue(const AppliedSlice& slice) {
  if (!lease_promotion_due_ || parts_.feed.detached()) return;
  for (const raft::EntryId& id : slice.ids) {
    if (id.term != soft_state_.term) continue;
    lease_promotion_due_ = false;
    return parts_.leases.OnPromoted();
  }
}

bool Leadership::IsLongWithoutLeader() const {
  return leaderless_ticks_ >= 3 * (context_.options.election_timeout / context_.options.heartbeat);
}

void Leadership::TickWithoutLeader() {
  if (IsLongWithoutLeader()) return;
  ++leaderless_ticks_;
  if (IsLongWithoutLeader()) EndStreams();
}

void Leadership::EndStreams() {
  parts_.watches.OnNoLeaderFor3Timeouts();
  parts_.leases.OnNoLeaderFor3Timeouts();
  parts_.observers.OnCutOff();
}

void Leadership::CheckForStall() {
  const bool was_stalled = stalls_.cause().has_value();
  const raft::StateView view = parts_.core.View();
  // An older leader sends no BusyReport, so it may still be working on the same entry.
  const MemberFacts* const leader =
      parts_.machine->facts().FindMember(parts_.core.leader().value());
  const bool leader_reports = leader != nullptr && leader->version > kLastAutomaticVersion;
  stalls_.Tick({.core = view,
                .leader_commit = parts_.freshness.leader_commit(),
                .quorum_heard = parts_.freshness.QuorumHeard(),
                .store_blocked = parts_.space.StoreIsBehind(),
                .lacks_room = parts_.guard.full() ||
                              parts_.snapshot_receiver.lacks_room(context_.loop->Now()),
                .overdue_entry = leader_reports ? parts_.busy.OverdueEntry() : raft::Index(),
                .quorum_is_busy = parts_.busy.HoldsUpQuorum(view),
                .unanswered_probe_ticks = parts_.forward_probe.unanswered_ticks()});
  const std::optional<std::string_view> cause = stalls_.cause();
  if (!cause) {
    if (was_stalled) context_.logger->Info(kNodeCaller, "the member is no longer stalled");
    return;
  }

  if (!was_stalled) {
    context_.logger->Warn(kNodeCaller, "the member is stalled, and sends its clients away",
                          {{"cause", *cause}});
    EndStreams();
  }
  if (stalls_.should_resign()) parts_.core.Resign();
  // A leader's reads also confirm the renewals of other members' clients.
  if (stall_cause() && !parts_.core.IsLeader()) parts_.reads.FailAll(errors::NoLeader());
}

void Leadership::HandOverIfUnfit(Instant now) {
  const std::string_view why = UnfitToLead(now);
  if (why.empty() || !parts_.core.IsLeader()) return;
  const raft::StateView view = parts_.core.View();
  if (!view.transfer_target.IsNone()) return;
  const raft::PeerStatus* best = nullptr;
  for (const raft::PeerStatus& peer : view.peers) {
    const bool takes_over =
        view.configuration.IsVoter(peer.id) && peer.recently_active &&
        !parts_.busy.IsNoFurther(peer.id) && !parts_.health.IsDamagedPeer(peer.id) &&
        !parts_.machine->facts().HasAlarm(peer.id.value(), AlarmKind::kDiskFull) &&
        !parts_.machine->facts().HasAlarm(peer.id.value(), AlarmKind::kCorrupt);
    if (takes_over && (best == nullptr || peer.match > best->match)) best = &peer;
  }
  if (best == nullptr) return;
  context_.logger->Warn(kNodeCaller, why, {{"to", Hex(best->id.value())}});
  // Refused where it is about to end anyway.
  (void)parts_.core.TransferLeadership(best->id);
}

void Leadership::EndWatchesIfLeftBehind() {
  if (!parts_.guard.full() || parts_.core.IsLeader() || parts_.core.leader().IsNone()) return;
  const std::optional<uint64_t> anchor = parts_.freshness.Anchor(parts_.machine->applied());
  if (!anchor ||
      Freshness::AgeOf(*anchor, context_.loop->BootNanos()) > 3 * context_.options.election_timeout)
    parts_.watches.OnNoLeaderFor3Timeouts();
}

// Why another member should lead; empty: nothing speaks against this one. A leader whose disk is
// full or hangs would hold up writes that the others can take; one whose state is wrong would send
// it.
std::string_view Leadership::UnfitToLead(Instant now) {
  // Only the time as leader counts, or members that are all behind would elect without a pause.
  if (!parts_.space.StoreIsBehind() || !parts_.core.IsLeader()) behind_since_ = now;
  const Machine& machine = *parts_.machine;
  const bool advanced = std::exchange(applied_, machine.applied()) != machine.applied();
  if (advanced || machine.backlog() == 0 || !parts_.core.IsLeader()) applying_since_ = now;
  if (parts_.guard.full()) return "transferring the leadership, because the disk is full";
  if (parts_.health.OutOfService())
    return "transferring the leadership, because the data is corrupt";
  // A large entry is slow on a healthy disk too, and then the next leader would be no faster.
  const bool hangs = now - behind_since_ > 10 * context_.options.election_timeout ||
                     now - applying_since_ > 60 * context_.options.election_timeout;
  return hangs ? "transferring the leadership, because the store can't be written" : "";
}

}  // namespace keelson::server
