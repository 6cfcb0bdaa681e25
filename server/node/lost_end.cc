#include "server/node/lost_end.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace keelson::server {

void LostEnd::NoteTerm(raft::NodeId from, const raft::Message& message) {
  const bool leads = std::holds_alternative<raft::AppendRequest>(message.body) ||
                     std::holds_alternative<raft::Heartbeat>(message.body) ||
                     std::holds_alternative<raft::SnapshotOffer>(message.body);
  // A pre-vote and the offer of a repaired store do not carry their sender's term.
  if (std::holds_alternative<raft::VoteRequest>(message.body) || (leads && message.term.IsNone()))
    return;
  const raft::Term first = first_terms_.try_emplace(from, message.term).first->second;
  // A leader from before this start may have been deposed with a lost vote.
  const raft::Term lowest = leads ? first.Next() : first;
  while (core_.term() < lowest) core_.EndTerm();
}

bool LostEnd::Intercept(raft::NodeId from, const raft::Message& message) {
  NoteTerm(from, message);
  const auto* const append = std::get_if<raft::AppendRequest>(&message.body);
  if (append == nullptr || message.term < core_.term()) return false;
  // Only entries of the leader's own term are committed by counting copies (thesis 3.6.2).
  const auto own = std::find_if(append->entries.begin(), append->entries.end(),
                                [&](const raft::Entry& one) { return one.term == message.term; });
  const bool may_add_members =
      std::any_of(append->entries.begin(), own,
                  [](const raft::Entry& one) { return one.type == raft::EntryType::kConfig; });
  if (own == append->entries.end() || (!may_add_members && Unheard().empty())) return false;
  // A response would only make the leader send the same entries again.
  if (own == append->entries.begin() && append->prev == core_.last()) return true;
  raft::Message shorter = message;
  std::get<raft::AppendRequest>(shorter.body).entries.assign(append->entries.begin(), own);
  core_.Step(from, std::move(shorter));
  return true;
}

std::vector<raft::NodeId> LostEnd::Unheard() const {
  std::vector<raft::NodeId> unheard;
  for (const auto& [id, info] : core_.configuration().members) {
    if (id != core_.id() && !first_terms_.contains(id)) unheard.push_back(id);
  }
  return unheard;
}

raft::Message LostEnd::TermRequest(raft::NodeId peer) const {
  return {.from = core_.id(), .to = peer, .body = raft::VoteRequest{.pre = true}};
}

bool LostEnd::IsRecovered(raft::LogReader& log) const {
  const raft::Term durable = log.TermAt(core_.View().durable).value_or(raft::Term());
  return !core_.leader().IsNone() && durable == core_.term() &&
         !core_.configuration().voters.empty() && Unheard().empty();
}

}  // namespace keelson::server
