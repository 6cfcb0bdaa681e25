#include "server/node/store_health.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/view.h"
#include "server/apply/errors.h"
#include "server/node/log_caller.h"

namespace keelson::server {
namespace {

// The alarm CORRUPT of a member that the cluster does not know yet would stop the writes of all.
bool CanSingleOut(const ClusterFacts& facts, raft::NodeId member) {
  return facts.FindMember(member.value()) != nullptr && facts.version() >= kOneMemberCorruptVersion;
}

}  // namespace

bool StoreHealth::OutOfService() const {
  return parts_.repair.phase() != StoreRepair::Phase::kHealthy ||
         parts_.machine->facts().IsOutOfService(context_.identity.member.value());
}

bool StoreHealth::MaySendState() const {
  return !OutOfService() || parts_.repair.phase() == StoreRepair::Phase::kClearing;
}

bool StoreHealth::IsDamagedPeer(raft::NodeId peer) const {
  const auto heard = damaged_peers_.find(peer);
  return heard != damaged_peers_.end() &&
         context_.loop->Now() - heard->second < 2 * context_.options.election_timeout;
}

void StoreHealth::OnStoreFailed(const absl::Status& status) {
  if (!IsStoreDamage(status)) return context_.fatal(status);
  Detach();
  OnDamage(status);
}

void StoreHealth::OnDamage(const absl::Status& status) {
  if (parts_.repair.found_damage() || context_.stopped) return;
  if (!IsStoreDamage(status)) return context_.fatal(status);
  parts_.repair.Begin(std::string(ToStd(status.message())));
  context_.logger->Error(
      kNodeCaller, "this member's data is damaged",
      {{"member", Hex(context_.identity.member.value())}, {"error", ToStd(status.message())}});
  LeaveServiceIfCorrupt();
  TellOwnDamage();
}

void StoreHealth::OnDifference(const std::vector<raft::NodeId>& wrong) {
  const ClusterFacts& facts = parts_.machine->facts();
  for (const raft::NodeId member : wrong) {
    if (facts.HasAlarm(member.value(), AlarmKind::kCorrupt)) continue;
    // Its alarm would stop all writes. A comparison names it once it has published its name.
    if (facts.FindMember(member.value()) == nullptr) continue;
    context_.logger->Error(kNodeCaller, "a member's state differs from that of a quorum",
                           {{"member", Hex(member.value())}});
    parts_.own_entries.RaiseCorrupt(member);
  }
  if (!wrong.empty() || facts.HasAlarm(0, AlarmKind::kCorrupt)) return;
  context_.logger->Error(
      kNodeCaller,
      "the members' states differ, and no quorum agrees, so the correct one is unknown. Writes are "
      "refused. Keep the member whose data is right (kvctl endpoint hashkv tells them apart), "
      "replace the others, then clear the alarm (kvctl alarm disarm)");
  parts_.own_entries.RaiseCorrupt(raft::NodeId());
}

void StoreHealth::OnRepairMessage(raft::NodeId from, const RepairMessage& message) {
  using Kind = RepairMessage::Kind;
  if (message.kind == Kind::kAccepted || message.kind == Kind::kRefused) {
    return parts_.repair.OnMessage(from, message);
  }
  const ClusterFacts& facts = parts_.machine->facts();
  if (message.kind == Kind::kDamaged) {
    damaged_peers_[from] = context_.loop->Now();
    if (parts_.core.IsLeader() && !parts_.feed.detached() && CanSingleOut(facts, from))
      parts_.own_entries.RaiseCorrupt(from);
    return;
  }
  // A member that lags further first gets the leader's snapshot.
  const bool lags = message.last.Next() < parts_.core.first_index();
  const bool fit = !lags && !OutOfService() && parts_.feed.caught_up() &&
                   !facts.HasAlarm(0, AlarmKind::kCorrupt) &&
                   parts_.machine->applied() >= message.at_least &&
                   parts_.core.configuration().IsMember(from);
  context_.peers.Send(from, RepairMessage{fit ? Kind::kAccepted : Kind::kRefused});
  context_.peers.FlushSoon();
  if (!fit) return;
  const raft::Index state =
      parts_.repair_sender.ResumableAt(from).value_or(parts_.machine->applied());
  parts_.repair_sender.Send(from, std::max(message.at_least, state));
}

void StoreHealth::Detach() {
  parts_.feed.Stop();
  parts_.proposals.FailAll(errors::TimedOut());
  parts_.reads.FailAll(errors::Corrupt());
  if (parts_.lease_table.primary()) parts_.leases.OnDemoted();
}

void StoreHealth::LeaveServiceIfCorrupt() {
  if (std::exchange(sends_state_, MaySendState()) && !sends_state_) {
    for (const raft::PeerStatus& peer : parts_.core.View().peers)
      parts_.snapshot_sender.OnClosed(peer.id);
    parts_.snapshot_sender.DropKept();
  }
  if (std::exchange(left_service_, OutOfService()) || !left_service_) return;
  parts_.repair_sender.EndReign();
  parts_.repair_sender.DropKept();
  parts_.watches.EndAll(errors::Corrupt());
  parts_.observers.OnDiscontinuity();
}

void StoreHealth::TickRepair(Instant now) {
  if (const absl::Status damage = parts_.machine->store().damage(); !damage.ok()) OnDamage(damage);
  if (parts_.feed.stopped() && !parts_.repair.damaged())
    parts_.repair.Begin("the store has failed during its repair");
  if (parts_.feed.caught_up() && !parts_.feed.detached()) {
    parts_.repair.OnAlarm(parts_.machine->facts().IsOutOfService(context_.identity.member.value()));
  }
  parts_.repair.Tick(now, parts_.guard.full());
  parts_.repair_sender.Tick();
  if (parts_.guard.full()) parts_.repair_sender.DropKept();
  LeaveServiceIfCorrupt();
}

void StoreHealth::TellOwnDamage() {
  if (!CanSingleOut(parts_.machine->facts(), context_.identity.member)) return;
  if (parts_.repair.found_damage() && parts_.feed.caught_up() && !parts_.feed.detached())
    parts_.own_entries.RaiseCorrupt(context_.identity.member);
}

}  // namespace keelson::server
