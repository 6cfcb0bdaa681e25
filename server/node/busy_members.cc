#include "server/node/busy_members.h"

#include <algorithm>
#include <utility>

#include "raft/quorum.h"

namespace keelson::server {

void BusyMembers::Begin(raft::Index entry) {
  entry_ = entry;
  began_at_ = context_.loop->Now();
}

void BusyMembers::End(std::function<void()> show) {
  const Instant now = context_.loop->Now();
  const Duration took = now - std::exchange(began_at_, {}).value_or(now);
  if (std::exchange(reported_, false)) Broadcast({});
  // Only a tick notices the end of the wait, and it comes up to a heartbeat later.
  show_by_ = now + (std::min(took, context_.options.election_timeout) - context_.options.heartbeat);
  show_ = std::move(show);
  ShowIfDue();
}

void BusyMembers::OnReport(raft::NodeId from, const BusyReport& report) {
  if (report.index.IsNone()) {
    peers_.erase(from);
  } else {
    peers_[from] = {report.index, context_.loop->Now()};
  }
  ShowIfDue();
}

void BusyMembers::Tick() {
  std::erase_if(peers_, [this](const auto& peer) {
    return context_.loop->Now() - peer.second.at > context_.options.election_timeout;
  });
  if (began_at_) {
    reported_ = true;
    Broadcast(entry_);
  }
  ShowIfDue();
}

bool BusyMembers::IsNoFurther(raft::NodeId peer) const {
  return began_at_ && IsBusy(peer) && peers_.at(peer).entry <= entry_;
}

bool BusyMembers::HoldsUpQuorum(const raft::StateView& view) const {
  if (peers_.empty()) return false;
  raft::NodeSet free = {view.id};
  for (const raft::PeerStatus& peer : view.peers) {
    if (peer.recently_active && !IsBusy(peer.id)) free.insert(peer.id);
  }
  return !raft::HasQuorum(view.configuration,
                          [&free](raft::NodeId id) { return free.contains(id); });
}

raft::Index BusyMembers::OverdueEntry() const {
  const bool follows = !core_.IsLeader() && !core_.leader().IsNone();
  return began_at_ && follows && !IsNoFurther(core_.leader()) ? entry_ : raft::Index();
}

void BusyMembers::Broadcast(raft::Index entry) {
  for (const auto& [id, info] : core_.configuration().members) {
    if (id != context_.identity.member) context_.peers.SendSoon(id, BusyReport{entry});
  }
}

void BusyMembers::ShowIfDue() {
  if (!show_) return;
  const auto works_on_it = [this](const auto& peer) { return peer.second.entry == entry_; };
  if (context_.loop->Now() < show_by_ && std::any_of(peers_.begin(), peers_.end(), works_on_it))
    return;
  std::exchange(show_, nullptr)();
}

}  // namespace keelson::server
