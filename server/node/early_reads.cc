#include "server/node/early_reads.h"

namespace keelson::server {

// Whether this member has never shown more than it has applied now, and knows of no member outside
// its configuration that could. An anchor proves that it has caught up with its earlier processes.
bool EarlyReads::CanVouch() {
  const raft::Index applied = parts_.machine->applied();
  return !parts_.feed.detached() && parts_.freshness.Anchor(applied).has_value() &&
         parts_.core.configuration_index() == configuration_ && former_members_end_ &&
         applied >= *former_members_end_;
}

// Returns the members that this leader knows to be no further than itself.
std::vector<raft::NodeId> EarlyReads::UninformedMembers() const {
  const raft::EntryId applied = parts_.machine->store().applied();
  std::vector<raft::NodeId> uninformed;
  if (!parts_.core.IsLeader() || applied.term != parts_.core.term()) return uninformed;
  for (const auto& [id, info] : parts_.core.configuration().members) {
    if (context_.peers.CommitSentTo(id) <= applied.index) uninformed.push_back(id);
  }
  return uninformed;
}

void EarlyReads::AskIfReadsWait() {
  const Instant now = context_.loop->Now();
  const bool is_open = !unanswered_.empty() && asked_with_ == parts_.machine->applied() &&
                       now - asked_at_ < context_.options.election_timeout;
  if (is_open || !CanVouch() || !parts_.reads.MarkWaiting()) return;
  ++sequence_;
  asked_at_ = now;
  asked_with_ = parts_.machine->applied();
  unanswered_.clear();
  for (const auto& [id, info] : parts_.core.configuration().members) {
    if (id == context_.identity.member) continue;
    unanswered_.insert(id);
    context_.peers.SendSoon(id, AppliedPoll{.sequence = sequence_});
  }
  for (const raft::NodeId id : UninformedMembers()) unanswered_.erase(id);
  if (!unanswered_.empty()) return;
  parts_.reads.LowerMarked(asked_with_);
  context_.loop->Post([] {});
}

void EarlyReads::OnMessage(raft::NodeId from, const AppliedPoll& poll) {
  if (!poll.is_answer) {
    if (!CanVouch()) return;
    context_.peers.SendSoon(from, AppliedPoll{poll.sequence, true, parts_.machine->applied(),
                                              parts_.core.term(), UninformedMembers()});
    return;
  }
  if (poll.sequence != sequence_ || poll.applied > asked_with_ || unanswered_.empty()) return;
  unanswered_.erase(from);
  if (poll.term == parts_.core.term()) {
    for (const raft::NodeId id : poll.uninformed) unanswered_.erase(id);
  }
  if (unanswered_.empty()) parts_.reads.LowerMarked(asked_with_);
}

// A removed member keeps its connections for an election timeout after the commit (PeerRoster).
void EarlyReads::Tick(Instant now) {
  const raft::Index configuration = parts_.core.configuration_index();
  if (configuration != configuration_ ||
      configuration != parts_.core.committed_configuration_index()) {
    configuration_ = configuration;
    committed_since_.reset();
    former_members_end_.reset();
    return;
  }
  if (!committed_since_) committed_since_ = now;
  if (former_members_end_) return;
  if (parts_.core.configuration().removed.empty()) {
    former_members_end_ = configuration;
  } else if (now - *committed_since_ > 2 * context_.options.election_timeout) {
    former_members_end_ = parts_.core.last().index;
  }
}

}  // namespace keelson::server
