#include "server/node/proposals.h"

#include <utility>

#include "base/check.h"
#include "server/apply/errors.h"

namespace keelson::server {
namespace {

ApplyResult Failure(const absl::Status& status) {
  ApplyResult result;
  result.status = status;
  return result;
}

}  // namespace

void Proposals::Add(uint64_t sequence, Payload payload, Done done, Instant now, bool urgent,
                    size_t writes) {
  Pending& pending = pending_.Add(sequence);
  bytes_ += payload->size();
  pending.payload = std::move(payload);
  pending.done = std::move(done);
  pending.since = now;
  pending.urgent = urgent;
  pending.writes = writes;
  writes_ += writes;
  waiting_.insert(sequence);
}

Proposals::Line& Proposals::HeldLine(const Pending& pending) {
  return IsLarge(pending) ? held_large_ : held_small_;
}

void Proposals::SetState(Pending& pending, State state) {
  const size_t all = pending.payload->size();
  const size_t large = IsLarge(pending) ? all : 0;
  if (pending.state != State::kWaiting) {
    sent_.all -= all;
    sent_.large -= large;
  }
  if (state != State::kWaiting) {
    sent_.all += all;
    sent_.large += large;
  }
  pending.state = state;
}

bool Proposals::Round::Next() {
  if (over_) return false;
  for (const bool large : {false, true}) {
    const Line& held = large ? proposals_.held_large_ : proposals_.held_small_;
    if (held.empty() || Blocked(large)) continue;
    sequence_ = *held.begin();
    return true;
  }
  while (!proposals_.waiting_.empty()) {
    sequence_ = *proposals_.waiting_.begin();
    const Pending& pending = proposals_.pending_.at(sequence_);
    if (pending.urgent || proposals_.HeldLine(pending).empty()) return true;
    proposals_.HoldBack(sequence_);
  }
  return false;
}

void Proposals::Round::Tell(const Attempt& attempt) {
  if (attempt.sent == Sent::kNotNow) {
    over_ = true;
  } else if (attempt.sent == Sent::kHeldBack) {
    Blocked(proposals_.IsLarge(proposals_.pending_.at(sequence_))) = true;
    proposals_.HoldBack(sequence_);
  } else {
    proposals_.LeaveLine(sequence_, attempt, now_);
  }
}

void Proposals::HoldBack(uint64_t sequence) {
  Pending& pending = pending_.at(sequence);
  if (std::exchange(pending.held_back, true)) return;
  waiting_.erase(sequence);
  HeldLine(pending).insert(sequence);
}

void Proposals::LeaveLine(uint64_t sequence, const Attempt& attempt, Instant now) {
  Pending& pending = pending_.at(sequence);
  (pending.held_back ? HeldLine(pending) : waiting_).erase(sequence);
  pending.held_back = false;
  pending.sent = now;
  if (attempt.sent == Sent::kRefused) {
    failed_total_ += pending.writes;
    Finish(sequence, Failure(attempt.refusal));
  } else if (attempt.sent == Sent::kAppended) {
    SetState(pending, State::kAppended);
    pending.id = attempt.id;
    pending.term = attempt.id.term;
    appended_[attempt.id.index] = sequence;
  } else {
    SetState(pending, State::kForwarded);
    pending.sent_to = attempt.leader;
    pending.term = attempt.term;
  }
}

void Proposals::BackToWaiting(uint64_t sequence) {
  Pending& pending = pending_.at(sequence);
  SetState(pending, State::kWaiting);
  pending.connection_lost = false;
  pending.log_skipped = false;
  waiting_.insert(sequence);
}

void Proposals::Refused(uint64_t sequence, raft::Term term, const absl::Status& final_error) {
  auto* const found = pending_.Find(sequence);
  // A refusal of what was sent before says nothing of what was sent since.
  if (found == nullptr || found->state != State::kForwarded || found->term != term) {
    return;
  }
  if (final_error.ok()) return BackToWaiting(sequence);
  failed_total_ += found->writes;
  Finish(sequence, Failure(final_error));
}

void Proposals::IndexTaken(raft::EntryId id) {
  while (!appended_.empty() && appended_.begin()->first <= id.index) {
    const uint64_t sequence = appended_.begin()->second;
    appended_.erase(appended_.begin());
    auto* const found = pending_.Find(sequence);
    if (found == nullptr || found->state != State::kAppended) continue;
    // Applied() answers it if this is its entry. Any other term at its index means that the
    // entry was overwritten before it was committed.
    if (found->id.index == id.index && found->id.term != id.term) {
      BackToWaiting(sequence);
    }
  }
}

bool Proposals::TermApplied(raft::Term term) {
  if (term <= applied_term_) return false;
  applied_term_ = term;
  bool lost = false;
  pending_.ForEach([&](uint64_t sequence, const Pending& pending) {
    const bool sent = pending.state != State::kWaiting && !pending.term.IsNone();
    if (!sent || pending.term >= term || pending.log_skipped) return;
    BackToWaiting(sequence);
    lost = true;
  });
  return lost;
}

void Proposals::LogSkipped() {
  pending_.ForEach(
      [](uint64_t, Pending& pending) { pending.log_skipped = pending.state != State::kWaiting; });
  pending_.ForEach(
      [](const Pending& pending) { return pending.urgent && pending.log_skipped; },
      [this](uint64_t sequence, const Pending&) { Finish(sequence, Failure(errors::TimedOut())); });
}

void Proposals::Applied(uint64_t sequence, ApplyResult result, const ApplyTimes& times) {
  auto* const found = pending_.Find(sequence);
  if (found == nullptr) return;
  TellIfSlow(*found, times, result.status);
  Finish(sequence, std::move(result));
}

void Proposals::TellIfSlow(const Pending& pending, const ApplyTimes& times,
                           const absl::Status& outcome) {
  if (times.ended - pending.since <= limits_.slow || !on_slow_) return;
  on_slow_({pending.since, pending.sent, times.committed, times.began, times.ended},
           pending.payload, outcome);
}

void Proposals::Finish(uint64_t sequence, ApplyResult result) {
  std::optional<Pending> pending = pending_.Take(sequence);
  if (!pending) return;
  if (pending->state == State::kWaiting) {
    (pending->held_back ? HeldLine(*pending) : waiting_).erase(sequence);
  }
  SetState(*pending, State::kWaiting);
  writes_ -= pending->writes;
  bytes_ -= pending->payload->size();
  pending->done(std::move(result));
}

absl::Status Proposals::ExpiryError(const Pending& pending, const LeaderPatience& patience) {
  if (pending.state == State::kWaiting) {
    if (pending.held_back && patience.leaderless <= LeaderPatience::kNeverSent) {
      return patience.IsOver() ? errors::TooManyRequests() : absl::OkStatus();
    }
    return patience.age > LeaderPatience::kNeverSent ? errors::NoLeader() : absl::OkStatus();
  }
  if (!patience.IsOver() && !patience.LeaderFailed()) return absl::OkStatus();
  if (pending.connection_lost) return errors::TimedOutConnectionLost();
  return patience.LeaderFailed() ? errors::TimedOutLeaderFailed() : errors::TimedOut();
}

void Proposals::Expire(Instant now, Instant leaderless_since) {
  const auto error_of = [&](const Pending& pending) {
    return ExpiryError(pending, {pending.since, now, leaderless_since, limits_.slack});
  };
  pending_.ForEach([&](const Pending& pending) { return !error_of(pending).ok(); },
                   [&](uint64_t sequence, const Pending& pending) {
                     const absl::Status error = error_of(pending);
                     KEELSON_CHECK(!error.ok(), "the end of one proposal does not revive another");
                     failed_total_ += pending.writes;
                     TellIfSlow(pending, {.committed = {}, .began = {}, .ended = now}, error);
                     Finish(sequence, Failure(error));
                   });
}

void Proposals::ConnectionLost(raft::NodeId peer) {
  pending_.ForEach(
      [peer](const Pending& pending) {
        return pending.state == State::kForwarded && pending.sent_to == peer;
      },
      [](uint64_t, Pending& pending) { pending.connection_lost = true; });
}

bool Proposals::HasForwardOlderThan(Duration age, Instant now) const {
  return pending_.Any([&](const Pending& pending) {
    return pending.state == State::kForwarded && now - pending.sent.value_or(now) > age;
  });
}

void Proposals::FailAll(const absl::Status& status) {
  pending_.ForEach([&](uint64_t sequence, const Pending&) { Finish(sequence, Failure(status)); });
}

}  // namespace keelson::server
