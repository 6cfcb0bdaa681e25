// Leases as a member serves them: keep-alives and questions go to the leader, expiry through the
// log. The deadlines themselves are the LeaseTable's. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "raft/types.h"
#include "server/apply/applier.h"
#include "server/lease/lease_table.h"
#include "server/node/leader_questions.h"
#include "server/seams/peer_network.h"
#include "server/seams/seams.h"

namespace keelson::server {

// What the leader said of a lease.
struct LeaseWord {
  bool found = false;
  int64_t ttl_seconds = 0;  // keep-alive: granted; question: what remains
  int64_t granted_seconds = 0;
};

class LeaseDesk {
 public:
  using Done = std::function<void(absl::Status, LeaseWord)>;

  // What the desk asks of the node.
  struct Environment {
    size_t leases_per_entry = 500;
    // Of this start of the member: an answer to the process before it is not taken for one's own.
    uint64_t boot_id = 0;
    std::function<Instant()> now;
    std::function<bool()> is_leader;
    // While this is false, no lease is renewed, and none ends.
    std::function<bool()> is_cluster_primary = [] { return true; };
    std::function<raft::NodeId()> leader;
    // Calls back once leadership was proven after now and all acknowledged writes are applied.
    std::function<void(std::function<void(absl::Status)>)> when_readable;
    // The same without the wait for apply.
    std::function<void(std::function<void(absl::Status)>)> when_leading;
    std::function<bool(raft::NodeId to, PeerMessage message)> send;
    // Proposes the end of leases under this very leadership; false if it was surely not appended.
    std::function<bool(const std::vector<int64_t>& ids)> propose_expiry;
    // The same of what is left of leases. All members read such entries.
    std::function<bool()> may_checkpoint;
    std::function<bool(const std::vector<LeaseCheckpoint>&)> propose_checkpoints;
  };

  LeaseDesk(LeaseTable* table, Environment environment, Duration election_timeout);

  // From clients of this member. What can wait goes to the leader with the next tick, together with
  // all others: thousands of idle clients then cost the members one round a tick, not one each.
  enum class Hurry { kNow, kCanWait };
  void KeepAlive(int64_t lease, Done done, Hurry hurry = Hurry::kNow) {
    Ask(LeaseQuestion::Kind::kKeepAlive, lease, std::move(done), hurry);
  }
  void TimeToLive(int64_t lease, Done done) {
    Ask(LeaseQuestion::Kind::kTimeToLive, lease, std::move(done), Hurry::kNow);
  }

  // Streams of keep-alives that require a leader: `end` runs once there was none for three election
  // timeouts, unless the stream let go before.
  uint64_t RequireLeader(std::function<void()> end);
  void LetGo(uint64_t stream) { require_leader_.erase(stream); }

  // From other members.
  void OnQuestion(raft::NodeId from, const LeaseQuestion& question);
  void OnAnswer(const LeaseAnswer& answer);

  // This member, as the leader, has appended `entry` to its log. Call it at once, because a tick
  // may follow in the same turn.
  void OnAppended(raft::Index index, std::string_view entry);
  // From the apply step.
  void OnAppliedUpTo(raft::Index index);
  void OnApplied(const std::vector<LeaseChange>& changes);

  // Every tick: proposes what ran out, asks the leader again, gives up on what took too long.
  void Tick(bool quorum_contact);
  // This member leads, and has applied the first entry of its term / leads no more.
  void OnPromoted();
  void OnDemoted();
  // The cluster has become the primary, so each lease gets its time as from a new leader.
  void RestartLeaseTime();
  void OnNoLeaderFor3Timeouts();

  void FailAll(const absl::Status& status);

 private:
  struct Asked {
    LeaseQuestion question;
    Done done;
    Instant since;
    bool sent = false;
  };

  void Ask(LeaseQuestion::Kind kind, int64_t lease, Done done, Hurry hurry);
  void Try(Asked* asked);
  bool RefusesRenewal(const LeaseQuestion& question) const;
  void AnswerAsLeader(const LeaseQuestion& question, std::function<void(LeaseAnswer)> reply);
  void ClearCheckpoint(const LeaseQuestion& question, std::function<void(LeaseAnswer)> reply);
  void RenewAgain(int64_t lease);
  void ProposeCheckpoints(Instant now);
  void RenewAsLeader(const LeaseQuestion& question, std::function<void(LeaseAnswer)> reply);
  void Finish(uint64_t sequence, const absl::Status& status, LeaseWord word);

  // A keep-alive that waits for its lease's checkpoint to be taken back.
  struct Waiting {
    LeaseQuestion question;
    std::function<void(LeaseAnswer)> reply;
  };

  // Writes take turns with the ends of very many leases: 10,000 of these a second at 100 ms a tick.
  static constexpr int kExpiryEntriesPerTick = 2;
  static constexpr Duration kGiveUp = std::chrono::milliseconds(3500);

  LeaseTable* table_;
  Environment environment_;
  Duration election_timeout_;
  LeaderQuestions<Asked> asked_;
  // The leases that appended entries will probably end, in the order of the log and by their id.
  std::deque<std::pair<raft::Index, int64_t>> unapplied_ends_;
  std::multiset<int64_t> ending_;
  uint64_t last_stream_ = 0;
  std::map<uint64_t, std::function<void()>> require_leader_;
  std::map<int64_t, std::vector<Waiting>> clearing_;  // by lease: this is on its way to the log
};

}  // namespace keelson::server
