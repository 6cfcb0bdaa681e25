// The writes that clients of this member wait for.
//
//            Add                Appended (we lead)
//   (none) -------> waiting ------------------------> appended --+
//                    |  ^  \      Forwarded (another)             |  Applied: answered
//                    |  |   +---------------------> forwarded ----+  Expire: unknown
//           Expire:  |  +---- Refused / IndexTaken / TermApplied -+
//           no leader v            (surely not in the log)
//                  failed
//
// Under load waiting ones are held back (write_limits.h), small ones apart from large ones: each
// kind keeps its order, and small ones do not wait for large ones.
//
// A proposal that left `waiting` is never sent again unless it surely is not in the log; if nobody
// can tell, its client hears "timed out", which means unknown. Who leads one term appends it in
// that term or never, and terms only rise along the log: once an entry of a later term is applied,
// what was not applied before it surely never will be. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "raft/types.h"
#include "server/apply/applier.h"
#include "server/node/leader_questions.h"
#include "server/node/slow_log.h"
#include "server/node/write_limits.h"
#include "server/seams/seams.h"

namespace keelson::server {

class Proposals {
 public:
  // Told once: the applied result, or the error that the client is to see.
  using Done = std::function<void(ApplyResult result)>;
  using Payload = std::shared_ptr<const std::string>;

  // What to do with a waiting proposal; the node tries it in order of arrival.
  enum class Sent { kAppended, kForwarded, kNotNow, kHeldBack, kRefused };
  struct Attempt {
    Sent sent = Sent::kNotNow;
    raft::EntryId id;      // kAppended
    raft::NodeId leader;   // kForwarded
    raft::Term term;       // kForwarded: appended in this one or never; none: in any
    absl::Status refusal;  // kRefused: the client sees it
  };

  // Offers the waiting proposals one by one until it is told kNotNow, those held back first. Once
  // one is held back, later ones of the same kind are not offered.
  class Round {
   public:
    Round(Proposals* proposals, Instant now) : proposals_(*proposals), now_(now) {}

    // Whether there is another one. Tell follows, once.
    bool Next();
    uint64_t sequence() const { return sequence_; }
    const Payload& payload() const { return proposals_.pending_.at(sequence_).payload; }
    void Tell(const Attempt& attempt);

   private:
    bool& Blocked(bool large) { return large ? large_blocked_ : small_blocked_; }

    Proposals& proposals_;
    const Instant now_;
    uint64_t sequence_ = 0;
    bool small_blocked_ = false;
    bool large_blocked_ = false;
    bool over_ = false;
  };

  // When an applied proposal went through the stages that are not seen from here.
  struct ApplyTimes {
    std::optional<Instant> committed;
    std::optional<Instant> began;
    Instant ended;
  };
  // Told of each that took longer than Limits::slow, before it is answered.
  using OnSlow =
      std::function<void(const WriteTimes& times, const Payload& payload, const absl::Status&)>;

  struct Limits {
    Duration slow = Duration::max();  // applied or given up later is told as slow
    size_t large = SIZE_MAX;          // bytes; above it a proposal is held back among large ones
    Duration slack{};                 // see ElectionSlack
  };

  explicit Proposals(Limits limits, OnSlow on_slow = {}, uint64_t boot_id = 0)
      : limits_(limits), on_slow_(std::move(on_slow)), pending_(boot_id) {}

  // The next sequence number; it goes into the payload's ProposalId.
  uint64_t NextSequence() { return pending_.NextSequence(); }
  // `urgent`: not to be held back. `writes`: as how many it counts.
  void Add(uint64_t sequence, Payload payload, Done done, Instant now, bool urgent = false,
           size_t writes = 1);
  bool IsUrgent(uint64_t sequence) const { return pending_.at(sequence).urgent; }

  // A leader surely did not append it, as it was sent for `term`.
  void Refused(uint64_t sequence, raft::Term term, const absl::Status& final_error);
  // An entry of `id` was applied; those of ours that were appended at its index under another term
  // surely are not in the log.
  void IndexTaken(raft::EntryId id);
  // Entries up to one of `term` were applied, and whose they were was told. Whether there is
  // something to send again: what was sent for an earlier term.
  bool TermApplied(raft::Term term);
  // The state went on without the entries in between (a snapshot): of what was sent before nobody
  // can tell any more whether it is in the log, unless it is applied yet. Urgent proposals end
  // as unknown at once, because their authors can safely repeat them.
  void LogSkipped();
  void Applied(uint64_t sequence, ApplyResult result, const ApplyTimes& times);

  // Call at every tick. `leaderless_since` is Instant{INT64_MAX} while there is a leader.
  void Expire(Instant now, Instant leaderless_since);
  // The connection to the leader that got proposals closed: only the later error text changes.
  void ConnectionLost(raft::NodeId peer);

  // Ends every proposal (shutdown).
  void FailAll(const absl::Status& status);

  size_t size() const { return writes_; }
  size_t bytes() const { return bytes_; }  // of all payloads
  // Of those that are appended or forwarded.
  const WriteBytes& sent() const { return sent_; }
  bool has_held_back() const { return !held_small_.empty() || !held_large_.empty(); }
  bool has_waiting() const { return !waiting_.empty() || has_held_back(); }
  bool HasForwardOlderThan(Duration age, Instant now) const;
  uint64_t failed_total() const { return failed_total_; }

 private:
  enum class State { kWaiting, kAppended, kForwarded };
  struct Pending {
    State state = State::kWaiting;
    Payload payload;
    Done done;
    Instant since;
    std::optional<Instant> sent;
    raft::EntryId id;
    raft::NodeId sent_to;
    raft::Term term;  // in which it is in the log, if it is
    bool connection_lost = false;
    bool log_skipped = false;  // since it was sent
    bool held_back = false;    // while kWaiting
    bool urgent = false;
    size_t writes = 1;
  };
  // Waiting ones in order of arrival; sequence numbers are that order.
  using Line = absl::btree_set<uint64_t>;

  static absl::Status ExpiryError(const Pending& pending, const LeaderPatience& patience);
  void TellIfSlow(const Pending& pending, const ApplyTimes& times, const absl::Status& outcome);
  void Finish(uint64_t sequence, ApplyResult result);
  void BackToWaiting(uint64_t sequence);
  bool IsLarge(const Pending& pending) const { return pending.payload->size() > limits_.large; }
  Line& HeldLine(const Pending& pending);
  void HoldBack(uint64_t sequence);
  void SetState(Pending& pending, State state);
  void LeaveLine(uint64_t sequence, const Attempt& attempt, Instant now);

  Limits limits_;
  OnSlow on_slow_;
  uint64_t failed_total_ = 0;
  raft::Term applied_term_;
  LeaderQuestions<Pending> pending_;
  size_t writes_ = 0;
  size_t bytes_ = 0;
  WriteBytes sent_;
  Line waiting_;
  Line held_small_;
  Line held_large_;
  absl::btree_map<raft::Index, uint64_t> appended_;
};

}  // namespace keelson::server
