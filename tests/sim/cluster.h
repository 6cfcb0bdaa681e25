// A simulated cluster: members, network, truth, and the counters of what has happened.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/ledger.h"
#include "tests/sim/sim_member.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/truth.h"
#include "tests/sim/world.h"

namespace keelson::sim {

// Points in a member's life at which a fault hits hardest.
enum class Moment {
  kElected,
  kAskedForVotes,      // those of others; its own is durable
  kLeaderCommitted,    // the first commit of a reign
  kMembershipChanged,  // a configuration came into force
  kCompacted,
  kSnapshotInstalled,
  kLogWritten,  // the work is done, the loop has not heard of it
  kStoreJobDone,
  kUpkeepDone,     // segments of the log were made, recycled or deleted
  kStoreSwitched,  // to a received snapshot, or to one made anew after a full disk
};
inline constexpr size_t kMoments = 10;

class SimCluster {
 public:
  enum class Stores {
    kSmall,  // all limits are low, so that what is rare in production happens within a minute
    kCalm,   // for who tests what stands on top of them, and wants many seeds
  };
  // With `first`, this is a second cluster that shares the world and the truth of that one, and is
  // meant to follow it. `first` must outlive it.
  SimCluster(uint64_t seed, size_t members, Stores stores = Stores::kSmall,
             SimCluster* first = nullptr);

  World& world() { return world_; }
  Dice& dice() { return world_.dice(); }
  Truth& truth() { return truth_; }
  Ledger& ledger() { return ledger_; }
  SimNetwork& network() { return network_; }
  // All there ever were, also those that are part of the cluster no more.
  std::vector<std::unique_ptr<SimMember>>& members() { return members_; }
  // One that is not retired.
  SimMember& AnyMember();
  // From now on AnyMember chooses among these, which may belong to another cluster.
  void SendClientsTo(std::vector<SimMember*> members) { for_clients_ = std::move(members); }
  SimMember* Find(raft::NodeId id);
  SimMember* Leader();
  // The members of the committed membership, but those that lost their disk.
  std::vector<SimMember*> Current();

  // When a leader last began to time leases, each of which has its full time again from then on.
  // Lease time stops during an injected stall of its apply, and while it cannot commit, so the end
  // of either counts too.
  Instant leases_timed_since() const { return leases_timed_since_; }
  // A grant can wait for its turn at a slow member until long after the clients have stopped.
  void NoteLeaseGrant() { leases_timed_since_ = world_.now(); }

  // A member with an empty disk, ready to be added. Starts at once.
  SimMember& AddSpare();
  // Starts a member after `delay` unless it runs by then, is retired or held down.
  void StartLater(SimMember& member, Duration delay);
  // Checks a member that has just started.
  void NoteStart(SimMember& member);
  // No fault is left, and every member that is part of the cluster runs or is about to.
  void HealEverything();
  // One member without any fault of its own.
  void HealMember(SimMember& member);

  // Hears of every moment, in the middle of things: do nothing but schedule.
  void OnMoment(std::function<void(Moment, SimMember&)> hook) { on_moment_ = std::move(hook); }
  // Hears of every turn of a member, after it: cut links, count, schedule, do nothing else.
  void AfterTurns(std::function<void(SimMember&, const raft::StateView&)> hook) {
    after_turn_ = std::move(hook);
  }

  // Whether a member takes no writes that grow the data, for want of room. A process that is no
  // member, since the entry that added it was lost, goes on with the alarms that it knows of.
  bool SomeRefuseGrowth();

  // In some seeds each entry is a slice of its own, so that what is applied can be held against the
  // state at its very place in the log; this hears of it, after the truth.
  bool applies_one_by_one() const { return options_.apply.entries == 1; }
  std::function<void(SimMember&, std::span<const storage::Change>)> on_applied_too;

  // The only member whose store is ever damaged; null while there is none.
  SimMember* damaged_member = nullptr;
  bool has_truncated_log = false;  // see SomeLogHasLostItsEnd

  void Count(const std::string& what, uint64_t by = 1) { counters_[what] += by; }
  const std::map<std::string, uint64_t>& counters() const { return counters_; }
  // Adds what disks, network and running processes have counted. Once, at the end.
  void CollectCounters();
  // The newest revision at which this member answered a serializable read since it lost power.
  int64_t& LastAnswered(SimMember& member) {
    return last_answered_[{member.id(), member.power_losses()}];
  }
  // The newest revision that a client asked to compact, for those who read around it.
  int64_t& compaction_asked() { return compaction_asked_; }

 private:
  SimMember& AddMember(server::NodeOptions options);
  SimMember::Events MemberEvents();
  void Tell(Moment moment, SimMember& member);
  void TellTruth(SimMember& member, std::span<const storage::Change> changes);
  void CheckAnchor(SimMember& member);
  void OnTurn(SimMember& member, const raft::StateView& before, const raft::StateView& now);
  void NoteDisk(SimMember& member);
  void NoteRoom(SimMember& member);
  void NoteLeases(SimMember& member, const raft::StateView& now);
  void CheckState(SimMember& member);
  void OnFatal(SimMember& member, const absl::Status& status);
  void EndAndStartLater(SimMember& member);
  void OnEnd(SimMember& member);
  void CountDisk(const storage::DiskCounters& disk);

  const bool is_second_;
  World own_world_;  // A second cluster does not use it.
  World& world_;
  SimNetwork network_;
  std::map<std::string, uint64_t> counters_;
  Truth own_truth_;  // the same
  Truth& truth_;
  Ledger ledger_;
  server::NodeOptions options_;
  const bool has_budgets_;
  const bool shrinks_thresholds_;
  std::function<void(Moment, SimMember&)> on_moment_;
  std::function<void(SimMember&, const raft::StateView&)> after_turn_;
  int64_t compaction_asked_ = 1;
  std::map<std::pair<raft::NodeId, uint64_t>, int64_t> last_answered_;
  std::map<raft::NodeId, int64_t> compacted_;  // as last seen at each member
  std::map<raft::NodeId, uint64_t> installed_;
  std::map<raft::NodeId, uint64_t> anchors_;
  std::map<raft::NodeId, bool> refuses_growth_;
  std::map<raft::NodeId, uint64_t> errors_at_start_;  // of its disk, as its process began
  std::map<raft::NodeId, raft::Term>
      committed_in_;  // the last reign in which each led and committed
  std::map<raft::NodeId, raft::Term> timed_leases_in_;  // the same for timing leases
  bool out_of_service_ = false;                         // damaged_member, at its last turn
  Instant leases_timed_since_;
  Instant commits_wait_since_;  // when a leader last committed, or had nothing to commit
  std::vector<SimMember*> for_clients_;
  std::vector<std::unique_ptr<SimMember>> members_;
};

}  // namespace keelson::sim
