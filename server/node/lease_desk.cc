#include "server/node/lease_desk.h"

#include <utility>

#include "server/apply/errors.h"
#include "server/apply/likely_key.h"
#include "server/apply/mutants.h"
#include "server/node/timeouts.h"

namespace keelson::server {

LeaseDesk::LeaseDesk(LeaseTable* table, Environment environment, Duration election_timeout)
    : table_(table),
      environment_(std::move(environment)),
      election_timeout_(election_timeout),
      asked_(environment_.boot_id) {}

void LeaseDesk::Ask(LeaseQuestion::Kind kind, int64_t lease, Done done, Hurry hurry) {
  const uint64_t sequence = asked_.NextSequence();
  Asked& asked = asked_.Add(sequence);
  asked.question = {sequence, kind, lease};
  asked.done = std::move(done);
  asked.since = environment_.now();
  if (hurry == Hurry::kNow) Try(&asked);
}

bool LeaseDesk::RefusesRenewal(const LeaseQuestion& question) const {
  return question.kind == LeaseQuestion::Kind::kKeepAlive && !environment_.is_cluster_primary() &&
         !kMutantFenceRenewsLeases;
}

void LeaseDesk::Try(Asked* asked) {
  if (environment_.is_leader()) {
    asked->sent = true;
    AnswerAsLeader(asked->question, [this](const LeaseAnswer& answer) { OnAnswer(answer); });
    return;
  }
  const raft::NodeId leader = environment_.leader();
  if (!leader.IsNone()) asked->sent = environment_.send(leader, asked->question);
}

void LeaseDesk::OnQuestion(raft::NodeId from, const LeaseQuestion& question) {
  AnswerAsLeader(question,
                 [this, from](const LeaseAnswer& answer) { environment_.send(from, answer); });
}

void LeaseDesk::AnswerAsLeader(const LeaseQuestion& question,
                               std::function<void(LeaseAnswer)> reply) {
  LeaseAnswer refused;
  refused.sequence = question.sequence;
  refused.outcome = LeaseAnswer::Outcome::kNotLeader;
  if (!environment_.is_leader()) return reply(refused);
  // Another member may have acknowledged a grant or an end that is not applied here yet. No other
  // entry changes the answer, so a renewal need not wait for a large one.
  const bool is_settled = question.kind == LeaseQuestion::Kind::kKeepAlive && table_->primary() &&
                          table_->Contains(question.lease) && !ending_.contains(question.lease) &&
                          !ending_.contains(kEveryLease);
  const auto& when_ready = is_settled ? environment_.when_leading : environment_.when_readable;
  when_ready([this, question, refused, reply = std::move(reply)](const absl::Status& status) {
    if (!status.ok() || !table_->primary() || RefusesRenewal(question)) return reply(refused);
    if (question.kind == LeaseQuestion::Kind::kKeepAlive) return RenewAsLeader(question, reply);
    LeaseAnswer answer;
    answer.sequence = question.sequence;
    const auto times = table_->TimeToLive(question.lease, environment_.now());
    if (!times) {
      answer.outcome = LeaseAnswer::Outcome::kNotFound;
    } else {
      answer.ttl_seconds = times->remaining;
      answer.granted_ttl_seconds = times->granted;
    }
    reply(answer);
  });
}

void LeaseDesk::RenewAsLeader(const LeaseQuestion& question,
                              std::function<void(LeaseAnswer)> reply) {
  table_->Renew(question.lease, environment_.now(),
                [this, question, reply = std::move(reply)](LeaseRenewal renewal) {
                  LeaseAnswer answer;
                  answer.sequence = question.sequence;
                  switch (renewal.outcome) {
                    case LeaseRenewal::Outcome::kRenewed:
                      if (table_->IsCheckpointed(question.lease)) {
                        return ClearCheckpoint(question, reply);
                      }
                      answer.ttl_seconds = answer.granted_ttl_seconds = renewal.ttl;
                      break;
                    case LeaseRenewal::Outcome::kGone:
                      answer.outcome = LeaseAnswer::Outcome::kNotFound;
                      break;
                    case LeaseRenewal::Outcome::kNotPrimary:
                      answer.outcome = LeaseAnswer::Outcome::kNotLeader;
                      break;
                  }
                  reply(answer);
                });
}

// The next leader would go by the checkpoint: the answer waits until the log takes it back.
void LeaseDesk::ClearCheckpoint(const LeaseQuestion& question,
                                std::function<void(LeaseAnswer)> reply) {
  std::vector<Waiting>& waiting = clearing_[question.lease];
  const bool on_its_way = !waiting.empty();
  waiting.push_back({question, std::move(reply)});
  if (on_its_way || environment_.propose_checkpoints({{question.lease, 0}})) return;
  const Waiting refused = std::move(waiting.back());
  clearing_.erase(question.lease);
  LeaseAnswer answer;
  answer.sequence = question.sequence;
  answer.outcome = LeaseAnswer::Outcome::kNotLeader;
  refused.reply(answer);
}

// The checkpoint is taken back, or the lease is gone, or this member leads no more: each is told
// what holds now.
void LeaseDesk::RenewAgain(int64_t lease) {
  const auto found = clearing_.find(lease);
  if (found == clearing_.end()) return;
  const std::vector<Waiting> all = std::move(found->second);
  clearing_.erase(found);
  for (const Waiting& waiting : all) RenewAsLeader(waiting.question, waiting.reply);
}

void LeaseDesk::ProposeCheckpoints(Instant now) {
  if (!environment_.may_checkpoint()) return;
  std::vector<LeaseCheckpoint> due;
  for (const LeaseCheckpoint& one : table_->DueCheckpoints(now, environment_.leases_per_entry)) {
    // After its end in the log, the id may belong to a new lease, which this would cut short.
    if (ending_.contains(one.id)) {
      table_->CheckpointsLost({one});
    } else {
      due.push_back(one);
    }
  }
  if (!due.empty() && !environment_.propose_checkpoints(due)) table_->CheckpointsLost(due);
}

void LeaseDesk::OnAnswer(const LeaseAnswer& answer) {
  auto* const found = asked_.Find(answer.sequence);
  if (found == nullptr) return;
  if (answer.outcome == LeaseAnswer::Outcome::kNotLeader) {
    found->sent = false;  // the next tick asks again
    return;
  }
  LeaseWord word;
  word.found = answer.outcome == LeaseAnswer::Outcome::kOk;
  word.ttl_seconds = answer.ttl_seconds;
  word.granted_seconds = answer.granted_ttl_seconds;
  Finish(answer.sequence, absl::OkStatus(), word);
}

void LeaseDesk::Finish(uint64_t sequence, const absl::Status& status, LeaseWord word) {
  if (const auto asked = asked_.Take(sequence)) asked->done(status, word);
}

void LeaseDesk::OnAppended(raft::Index index, std::string_view entry) {
  const std::optional<int64_t> lease = LikelyEndedLease(entry);
  if (!lease) return;
  unapplied_ends_.emplace_back(index, *lease);
  ending_.insert(*lease);
}

void LeaseDesk::OnAppliedUpTo(raft::Index index) {
  for (; !unapplied_ends_.empty() && unapplied_ends_.front().first <= index;
       unapplied_ends_.pop_front()) {
    ending_.erase(ending_.find(unapplied_ends_.front().second));
  }
}

void LeaseDesk::OnApplied(const std::vector<LeaseChange>& changes) {
  for (const LeaseChange& change : changes) {
    if (change.remaining_seconds) {
      table_->OnCheckpoint({change.id, *change.remaining_seconds});
      if (*change.remaining_seconds == 0) RenewAgain(change.id);
    } else if (change.ttl_seconds > 0) {
      table_->OnGranted({change.id, change.ttl_seconds}, environment_.now());
    } else {
      table_->OnRevoked(change.id);
      RenewAgain(change.id);
    }
  }
}

void LeaseDesk::Tick(bool quorum_contact) {
  const Instant now = environment_.now();
  if (quorum_contact) table_->QuorumContact(now);
  if (table_->primary() && environment_.is_cluster_primary()) {
    for (int entry = 0; entry < kExpiryEntriesPerTick; ++entry) {
      const std::vector<int64_t> ids = table_->Expired(now, environment_.leases_per_entry);
      if (ids.empty()) break;
      if (!environment_.propose_expiry(ids)) {
        table_->ExpiryLost(ids);
        break;
      }
    }
    ProposeCheckpoints(now);
  }
  // Asking twice does no harm, so a question without an answer is sent again, too.
  asked_.ForEach([&](uint64_t sequence, Asked& asked) {
    if (RefusesRenewal(asked.question)) {
      Finish(sequence, errors::NotPrimary(), {});
    } else if (now - asked.since > kGiveUp + ElectionSlack(election_timeout_)) {
      Finish(sequence, environment_.leader().IsNone() ? errors::NoLeader() : errors::TimedOut(),
             {});
    } else if (!asked.sent || now - asked.since > election_timeout_) {
      Try(&asked);
    }
  });
}

void LeaseDesk::OnPromoted() { table_->Promote(environment_.now(), election_timeout_); }

void LeaseDesk::RestartLeaseTime() {
  if (!table_->primary()) return;
  table_->Demote();
  while (!clearing_.empty()) RenewAgain(clearing_.begin()->first);
  OnPromoted();
}

void LeaseDesk::OnDemoted() {
  table_->Demote();
  unapplied_ends_.clear();
  ending_.clear();
  while (!clearing_.empty()) RenewAgain(clearing_.begin()->first);
  asked_.ForEach([](uint64_t, Asked& asked) { asked.sent = false; });
}

uint64_t LeaseDesk::RequireLeader(std::function<void()> end) {
  const uint64_t stream = ++last_stream_;
  require_leader_.emplace(stream, std::move(end));
  return stream;
}

void LeaseDesk::OnNoLeaderFor3Timeouts() {
  for (const auto& [stream, end] : std::exchange(require_leader_, {})) end();
}

void LeaseDesk::FailAll(const absl::Status& status) {
  asked_.ForEach([&](uint64_t sequence, const Asked&) { Finish(sequence, status, {}); });
}

}  // namespace keelson::server
