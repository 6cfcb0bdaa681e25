#include "tests/hosts/run_data.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/control/volumes/volumes.h"
#include "tests/hosts/host_faults.h"
#include "tests/trash/data_cluster.h"

namespace keelson::sim {
namespace {

class DataRun {
 public:
  explicit DataRun(uint64_t seed)
      : sim_(seed,
             {.retention = absl::Seconds(20 + Dice(seed).Below(200)), .grace = absl::Seconds(10)}) {
    // Its end overwrites volumes by hand.
    faults_.Omit("engine without its disk");
    for (const auto& host : sim_.hosts)
      host->before_change.emplace_back(
          std::bind_front(&DataRun::MaybeCrash, this, std::ref(*host)));
  }

  SeedResult Run() {
    Up();
    Do("backup", sim_.BackUp());
    if (dice_.OneIn(4)) faults_.Start();
    if (!dice_.OneIn(5)) crash_odds_ = 15 + dice_.Below(100);
    for (const Instant end = world_.now() + Between(80, 140); world_.now() < end; Pass(0, 3)) {
      if (!store_backup_.is_under_way()) Operate();
    }
    crash_odds_.reset();
    faults_.HealEverything();
    Settle();
    result_.trace = world_.trace();
    result_.faults += faults_.faults();
    result_.simulated_seconds = static_cast<double>(world_.now().nanos) / 1e9;
    result_.counters = sim_.cluster.counters();
    return result_;
  }

 private:
  using Disposal = control::Disposal;

  static constexpr const char* kVolumes[] = {"shop_rows", "shop_queue_1_state"};

  Duration Between(int min, int max) {
    return dice_.Between(std::chrono::seconds(min), std::chrono::seconds(max));
  }
  void Pass(int min, int max) { world_.RunUntil(world_.now() + Between(min, max)); }
  std::string AnyHost() { return sim_.hosts[dice_.Below(sim_.hosts.size())]->name(); }

  // Random faults seldom meet the moment between two changes of a volume's files.
  void MaybeCrash(SimHost& host, const std::string& path) {
    const bool is_of_volume =
        path.starts_with("/var/lib/docker/") || absl::StrContains(path, "shop_");
    if (!crash_odds_ || !is_of_volume || !dice_.OneIn(*crash_odds_)) return;
    ++result_.faults;
    sim_.cluster.Count("fault: crash between two changes of a volume");
    host.Log("crashes before it changes " + path);
    dice_.OneIn(2) ? host.LosePower() : host.KillAgent();
    world_.After(Between(0, dice_.OneIn(4) ? 30 : 3), [&host] {
      host.Boot();
      host.StartAgent();
    });
  }

  // Some commands overlap, as those of two users do.
  template <typename T>
  void Do(const std::string& what, client::Future<T> command) {
    ++result_.operations;
    sim_.hosts[0]->Log("sees a user begin: " + what);
    const bool overlaps = !settling_ && dice_.OneIn(5);
    const absl::Status status =
        sim_.Await(std::move(command), overlaps ? Between(0, 4) : Between(25, 30)).status();
    sim_.hosts[0]->Log(absl::StrCat("sees a user end: ", what, ": ", status.message()));
    if (status.ok()) sim_.cluster.Count("commands done: " + what);
  }

  void Up() {
    if (dice_.OneIn(2)) copies_ = 3 - copies_;
    Do(absl::StrCat("up --copies ", copies_), sim_.Up(copies_));
  }

  void Operate() {
    switch (dice_.Below(10)) {
      case 0:
      case 1:
        return Up();
      case 2:
      case 3:
        return Do("move", sim_.Move(kVolumes[dice_.Below(2)], AnyHost()));
      case 4:
        return dice_.OneIn(2) ? Do("backup", sim_.BackUp()) : RemoveOutdatedCopies();
      case 5:
      case 6:
        return Do("restore",
                  sim_.Restore(dice_.OneIn(2) ? std::optional(AnyHost()) : std::nullopt));
      case 7:
        return UseSomeEntry();
      default:
        Do("down --volumes", sim_.Down(dice_.OneIn(6) ? Disposal::kPurge : Disposal::kTrash));
        if (!dice_.OneIn(3)) UndeleteAll();
        return Up();
    }
  }

  void UndeleteAll() {
    for (const char* name : kVolumes)
      Do("undelete NAME", control::UndeleteVolume(sim_.admin(), name, {}));
  }

  void UseSomeEntry() {
    const auto listing = sim_.Await(control::ListTrash(sim_.admin(), {}), Between(5, 6));
    if (!listing.ok() || listing->entries.empty()) return;
    const control::TrashedCopy& entry = listing->entries[dice_.Below(listing->entries.size())];
    if (dice_.OneIn(3)) return Do("rm --purge ID", control::PurgeFromTrash(sim_.admin(), {entry}));
    Do("down", sim_.Down({}));
    Do("undelete ID", control::UndeleteVolume(sim_.admin(), entry.id(), {}));
    Up();
  }

  void RemoveOutdatedCopies() {
    auto copies = sim_.Await(control::ListVolumes(sim_.admin()), Between(5, 6));
    if (!copies.ok()) return;
    std::erase_if(*copies, [](const control::VolumeCopy& copy) {
      return copy.state != control::VolumeCopy::State::kOutdated;
    });
    if (!copies->empty()) Do("rm --host", control::RemoveVolumeCopies(sim_.admin(), *copies));
  }

  std::string Trouble() {
    const model::ClusterView& view = sim_.rules.truth();
    for (const char* name : kVolumes) {
      const int64_t before = sim_.data().NewestOf(name);
      Pass(1, 2);
      if (const auto id = FindMoveOf(view, name)) return "the move " + *id + " does not end";
      if (sim_.data().NewestOf(name) != before) continue;
      const bool has_status = !view.apps().empty() && view.apps().begin()->second.status;
      return absl::StrCat("nothing writes to ", name, ": ",
                          has_status ? ToJson(*view.apps().begin()->second.status) : "");
    }
    return sim_.data().Trouble();
  }

  // Returns the trouble that is left after some minutes.
  std::string Heal() {
    std::string trouble;
    for (int attempt = 0; attempt < 3; ++attempt) {
      RemoveOutdatedCopies();
      Do("last up", sim_.Up(copies_));
      for (const Instant end = world_.now() + Between(40, 41); world_.now() < end;) {
        trouble = Trouble();
        if (trouble.empty()) return trouble;
      }
    }
    return trouble;
  }

  void Settle() {
    settling_ = true;
    world_.RunUntil(world_.now() + Between(240, 241),
                    [this] { return !store_backup_.is_under_way(); });
    Pass(10, 11);
    std::string trouble = Heal();
    // A removal that was interrupted leaves the services waiting until the user repeats it.
    if (!trouble.empty() && sim_.interrupted_removals() > 0) {
      Do("repeated down --volumes", sim_.Down(Disposal::kTrash));
      UndeleteAll();
      trouble = Heal();
    }
    if (!trouble.empty()) sim_.rules.Broken(trouble);
  }

  DataCluster sim_;
  World& world_ = sim_.cluster.world();
  Dice& dice_ = sim_.cluster.dice();
  OldBackup store_backup_{sim_.cluster, sim_.rules, sim_.hosts};
  HostFaults faults_{sim_.cluster, sim_.hosts, store_backup_};
  std::optional<uint64_t> crash_odds_;
  int64_t copies_ = 1;
  bool settling_ = false;
  SeedResult result_;
};

}  // namespace

SeedResult RunData(uint64_t seed) { return DataRun(seed).Run(); }

}  // namespace keelson::sim
