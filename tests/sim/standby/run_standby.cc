#include "tests/sim/standby/run_standby.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "absl/strings/str_cat.h"
#include "tests/sim/standby/commands.h"
#include "tests/sim/standby/final_checks.h"
#include "tests/sim/standby/site_faults.h"
#include "tests/sim/standby/standby_clients.h"

namespace keelson::sim {
namespace {

using Request = KvctlProcess::Request;

// Plays the operator, step by step. Each wait runs the events of everything else.
class StandbyRun {
 public:
  explicit StandbyRun(uint64_t seed)
      : seed_(seed),
        cluster_(seed, 3),
        second_cluster_(seed, 3, SimCluster::Stores::kSmall, &cluster_) {}

  SeedResult Run() {
    Begin();
    for (int step = 0; step < 7; ++step) {
      WaitUpTo(1500);
      const uint64_t choice = dice_.Below(8);
      if (choice == 0) Compact();
      if (choice == 1) commands_.follower().Kill();
      if (choice == 2) Outage();
      if (choice >= 3) SwitchWithMishap();
    }
    dice_.OneIn(3) ? EndByForce() : EndInPeace();
    commands_.KillAll();
    Await("kvctl ends", [this] { return commands_.HaveAllEnded(); });
    return Result();
  }

 private:
  Site& source() const { return commands_.source(); }
  Site& target() const { return commands_.target(); }
  SiteFaults& AnyFaults() { return dice_.OneIn(2) ? first_faults_ : second_faults_; }
  void Wait(int64_t ms) { world_.RunUntil(world_.now() + std::chrono::milliseconds(ms)); }
  void WaitUpTo(uint64_t ms) { Wait(static_cast<int64_t>(dice_.Below(ms))); }

  void Await(const std::string& what, const std::function<bool()>& condition) {
    const Instant deadline = world_.now() + std::chrono::minutes(5);
    for (; !condition(); Wait(10)) {
      if (world_.now() > deadline) cluster_.truth().Violated("it never happens that " + what);
    }
  }

  void AwaitFollowing(int64_t revision) {
    Await("the standby catches up", [&] {
      SimMember* const leader = target().cluster.Leader();
      return leader != nullptr && leader->node().store().revision() >= revision &&
             leader->node().facts().follow().mode == server::FollowMode::kFollowing;
    });
  }

  void SetFaults(bool are_on) {
    for (SiteFaults* faults : {&first_faults_, &second_faults_})
      are_on ? faults->Start() : faults->Stop();
  }

  // Clients learn of the second cluster when all its members know that it is a standby.
  void Begin() {
    std::vector<SimMember*> all = first_.members();
    for (SimMember* const member : second_.members()) all.push_back(member);
    Await("both clusters start", [&] {
      return std::ranges::all_of(all, [](SimMember* member) {
        return member->up() && member->node().facts().version() >= server::kFollowVersion;
      });
    });
    clients_.emplace(cluster_, modes_, /*with_zookeeper=*/seed_ % 3 == 0);
    SetFaults(true);
    WaitUpTo(3000);
    if (dice_.OneIn(2)) Compact();
    commands_.StartFollowing();
    Await("the copy begins", [this] {
      return std::ranges::all_of(second_.members(), [](SimMember* member) {
        return member->up() && !member->node().facts().follow().is_primary();
      });
    });
    cluster_.SendClientsTo(all);
  }

  // Prefers a revision that deletes a key: a watch may begin there, but the key's past is gone.
  int64_t Compact() {
    const Truth& truth = cluster_.truth();
    const int64_t oldest = std::max<int64_t>(truth.newest() - dice_.Below(12), 1);
    int64_t revision = truth.newest();
    const auto deletes = [&] {
      return std::ranges::any_of(truth.ChangesOf(revision), &storage::Change::deleted);
    };
    while (revision > oldest && !deletes()) --revision;
    etcdserverpb::CompactionRequest request;
    request.set_revision(cluster_.compaction_asked() = revision);
    SimMember& member = *source().members()[dice_.Below(3)];
    if (!CallAndWait(world_, member, "/etcdserverpb.KV/Compact", request).ok()) return 0;
    cluster_.Count(deletes() ? "compactions at a deletion" : "compactions");
    return revision;
  }

  // The source compacts while nothing follows it, and the next copy may be interrupted.
  void Outage() {
    commands_.StopFollowing();
    WaitUpTo(4000);
    const uint64_t epoch = target().record.epoch();
    const int64_t compacted = Compact();
    commands_.StartFollowing();
    KvctlProcess& follower = commands_.follower();
    if (dice_.OneIn(2))
      follower.AfterRequests(Request::kAny, 5 + dice_.Below(15), [&follower] { follower.Kill(); });
    AwaitFollowing(compacted);
    if (target().record.epoch() >= epoch + 2) cluster_.Count("copies after a compaction");
  }

  // This runs on the stack of the process, so it leaves the faults of members to an event.
  void Mishap(KvctlProcess& process) {
    const auto soon = [this](std::function<void()> task) {
      world_.After(Duration(0), std::move(task));
    };
    const uint64_t choice = dice_.Below(8);
    if (choice <= 2) process.Kill();
    if (choice == 3) process.Interrupt();
    if (choice == 4) soon([this] { AnyFaults().Strike(); });
    if (choice == 5) soon([this] { AnyFaults().CutLink(); });
    if (choice < 6) return;
    // Another operator gets impatient.
    process.Pause(dice_.Between(Duration(0), std::chrono::milliseconds(1 << dice_.Below(12))));
    dice_.OneIn(2) ? commands_.Abort() : commands_.Switch();
  }

  void RunWithMishap(KvctlProcess& process, uint64_t max_requests) {
    const Request kind = dice_.OneIn(2) ? Request::kAny : Request::kTransition;
    process.AfterRequests(kind, 1 + dice_.Below(kind == Request::kAny ? max_requests : 5),
                          [this, &process] { Mishap(process); });
    AwaitSwitches();
  }

  void AwaitSwitches() {
    Await("a switch ends", [this] { return !commands_.IsSwitchRunning(); });
  }

  void SwitchWithMishap() {
    if (!dice_.OneIn(8)) AwaitFollowing(cluster_.truth().newest());
    if (dice_.OneIn(2)) (&source() == &first_ ? first_faults_ : second_faults_).DelayFollower();
    RunWithMishap(commands_.Switch(), 50);
    EndPause();
  }

  // Does what the manual says after a failed switch. An abort that succeeds leaves no request that
  // could still take effect.
  void EndPause() {
    for (int tries = 0; !modes_.expects_primary() && !target().is_primary(); ++tries) {
      if (target().mode() == v1::FOLLOW_COPYING || target().mode() == v1::FOLLOW_FENCED) {
        AwaitFollowing(0);
      }
      if (tries == 50) cluster_.truth().Violated("no command ends the pause");
      WaitUpTo(1000);
      const bool completes = target().mode() == v1::FOLLOW_SWITCHING && dice_.OneIn(2);
      RunWithMishap(completes ? commands_.Switch() : commands_.Abort(), completes ? 100 : 20);
      if (completes && target().is_primary())
        cluster_.Count("switches completed by a second command");
    }
    if (!target().is_primary()) return;
    cluster_.Count("switches");
    WaitUpTo(1000);
    commands_.ExchangeSides();
  }

  // Without faults, a switch must succeed.
  void EndInPeace() {
    SetFaults(false);
    for (int tries = 0; !target().is_primary(); ++tries) {
      if (tries == 5) cluster_.truth().Violated("no switch succeeds after the faults");
      // In some seeds an entry takes longer to apply than kvctl waits, as long as the load lasts.
      if (tries == 3) clients_->Stop();
      Wait(tries * int64_t{3000});
      AwaitFollowing(cluster_.truth().newest());
      commands_.Switch();
      AwaitSwitches();
    }
    EndPause();
    Wait(1000);
    clients_->Stop();
    Await("both sides come to rest alike, without leases", [this] {
      const auto is_at_rest = [this](const Site& site) {
        return AreAllAt(site, cluster_.truth().newest()) && LeasesOf(*site.members()[0]).empty();
      };
      return target().mode() == v1::FOLLOW_FOLLOWING && is_at_rest(first_) && is_at_rest(second_) &&
             clients_->AreAtRest();
    });
    CheckKeys(first_);
    CheckKeys(second_);
    clients_->CheckAtEnd();
  }

  kvctl::follow::ForcedSwitch ForceUntilDone() {
    std::optional<kvctl::follow::ForcedSwitch> forced;
    for (int tries = 0; !forced; ++tries) {
      if (tries == 50) cluster_.truth().Violated("no forced switch succeeds");
      KvctlProcess& process = commands_.Force(&forced);
      if (tries < 2)
        process.AfterRequests(Request::kAny, 1 + dice_.Below(20), [&process] { process.Kill(); });
      Await("a forced switch ends", [&] { return process.has_ended(); });
    }
    return *forced;
  }

  // The source keeps its clients, but kvctl loses it. The truth stays with the source.
  void EndByForce() {
    SetFaults(false);
    cluster_.SendClientsTo(source().members());
    Wait(4000);
    const int64_t copied = cluster_.truth().newest();
    AwaitFollowing(copied);
    SetFaults(true);
    ++source().cuts;
    const kvctl::follow::ForcedSwitch forced = ForceUntilDone();
    if (forced.last_revision < copied) cluster_.truth().Violated("a forced switch loses too much");
    const bool has_lost = forced.last_revision < cluster_.truth().acknowledged();
    cluster_.Count(has_lost ? "forced switches that lost writes" : "forced switches");
    clients_->Stop();
    SetFaults(false);
    Await("the new primary comes to rest", [&] { return AreAllAt(target(), forced.revision); });
    CheckForced(target(), forced);
    --source().cuts;
    Await("the former primary is fenced", [this] { return ForceUntilDone().is_source_fenced; });
    if (source().is_primary()) cluster_.truth().Violated("the former primary is not fenced");
  }

  SeedResult Result() {
    cluster_.CollectCounters();
    second_cluster_.CollectCounters();
    for (const auto& [what, count] : second_cluster_.counters()) cluster_.Count(what, count);
    return {.trace = world_.trace(),
            .operations = clients_->operations(),
            .faults = first_faults_.count() + second_faults_.count(),
            .simulated_seconds = static_cast<double>(world_.now().nanos) / 1e9,
            .counters = cluster_.counters()};
  }

  const uint64_t seed_;
  SimCluster cluster_;
  SimCluster second_cluster_;
  World& world_ = cluster_.world();
  Dice& dice_ = cluster_.dice();
  Site first_{.cluster = cluster_, .name = "the first cluster"};
  Site second_{.cluster = second_cluster_, .name = "the second cluster"};
  ModeRules modes_{first_, second_};
  SiteFaults first_faults_{first_};
  SiteFaults second_faults_{second_};
  Commands commands_{first_, second_, modes_};
  std::optional<StandbyClients> clients_;
};

}  // namespace

SeedResult RunStandbySeed(uint64_t seed) {
  SetSeedForReports(seed, "./dev sim --standby");
  return StandbyRun(seed).Run();
}

}  // namespace keelson::sim
