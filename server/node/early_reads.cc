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
  if (!unanswered_.empty()) return;
  parts_.reads.LowerMarked(asked_with_);
  context_.loop->Post([] {});
}

void EarlyReads::OnMessage(raft::NodeId from, const AppliedPoll& poll) {
  if (!poll.is_answer) {
    if (CanVouch())
      context_.peers.SendSoon(from, AppliedPoll{poll.sequence, true, parts_.machine->applied()});
    return;
  }
  if (poll.sequence != sequence_ || poll.applied > asked_with_) return;
  if (unanswered_.erase(from) == 1 && unanswered_.empty()) parts_.reads.LowerMarked(asked_with_);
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
