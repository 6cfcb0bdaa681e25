#include "server/node/forward_probe.h"

#include <memory>
#include <string>
#include <utility>

#include "raft/quorum.h"
#include "server/node/log_caller.h"

namespace keelson::server {

void ForwardProbe::Tick() {
  constexpr size_t kProbeBytes = 10'000;  // more than a jumbo frame
  // A lost probe breaks its connection, and the member may then lack its leader for a moment.
  if (core_.leader().IsNone()) return;
  if (std::exchange(leader_, core_.leader()) != core_.leader()) {
    unanswered_ticks_ = 0;
    complaints_.clear();
  }
  const Instant now = context_.loop->Now();
  const Duration timeout = context_.options.election_timeout;
  std::erase_if(complaints_, [&](const auto& one) { return now - one.second > 2 * timeout; });
  if (core_.IsLeader()) return ResignIfQuorumComplains();
  if (unanswered_ticks_ > 0) ++unanswered_ticks_;
  if (--ticks_until_probe_ > 0) return;

  if (unanswered_ticks_ == 0) {
    if (complaints_.empty() && !proposals_.HasForwardOlderThan(timeout, now)) return;
    unanswered_ticks_ = 1;
  }
  ticks_until_probe_ = timeout / context_.options.heartbeat;
  if (unanswered_ticks_ > 2 * ticks_until_probe_) Complain();
  context_.peers.Send(
      leader_, ForwardProposal{.payload = std::make_shared<const std::string>(kProbeBytes, '\0'),
                               .term = ForwardProposal::kProbeTerm});
}

void ForwardProbe::OnRefusal(raft::NodeId from) {
  if (from == leader_) {
    unanswered_ticks_ = 0;
  } else {
    complaints_[from] = context_.loop->Now();
  }
}

void ForwardProbe::Complain() {
  for (const auto& [id, info] : core_.configuration().members) {
    if (id != context_.identity.member)
      context_.peers.Send(id, ForwardRefused{.term = ForwardProposal::kProbeTerm});
  }
}

void ForwardProbe::ResignIfQuorumComplains() {
  const Instant now = context_.loop->Now();
  const auto complains = [this](raft::NodeId id) { return complaints_.contains(id); };
  if (complaints_.empty() || now < may_resign_at_ ||
      !raft::HasQuorum(core_.configuration(), complains))
    return;
  // If the leadership comes back, the others were no better.
  may_resign_at_ = now + 60 * context_.options.election_timeout;
  context_.logger->Warn(
      kNodeCaller,
      "resigning, because large messages do not reach this member; check the network and its MTU");
  core_.Resign();
}

}  // namespace keelson::server
