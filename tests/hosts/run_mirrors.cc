#include "tests/hosts/run_mirrors.h"

#include <iterator>

#include "cluster/control/volumes/mirrors.h"
#include "tests/hosts/host_faults.h"
#include "tests/hosts/quiet.h"
#include "tests/mirror/mirrored_cluster.h"

namespace keelson::sim {
namespace {

class CopiesRun {
 public:
  explicit CopiesRun(uint64_t seed)
      : sim_(seed, static_cast<int>(2 + Dice(seed).Below(3))),
        world_(sim_.cluster.world()),
        dice_(sim_.cluster.dice()),
        backup_(sim_.cluster, sim_.rules, sim_.hosts),
        faults_(sim_.cluster, sim_.hosts, backup_) {}

  SeedResult Run() {
    const Instant begin = world_.now();
    Pass(4, 4);
    Up();
    Pass(0, 15);
    // With all faults of the other seeds as well, copies are seldom current.
    if (dice_.OneIn(3)) faults_.Start();
    for (const Instant end = world_.now() + Between(40, 110); world_.now() < end; Pass(0, 12))
      dice_.OneIn(3) ? Operate() : Strike();
    faults_.HealEverything();
    world_.RunUntil(std::max(healed_at_, world_.now() + std::chrono::seconds(30)));
    world_.RunUntil(world_.now() + kLimit, [this] { return !backup_.is_under_way(); });
    if (backup_.began()) Pass(20, 20);
    Settle();
    result_.trace = world_.trace();
    result_.faults += faults_.faults();
    result_.simulated_seconds = static_cast<double>((world_.now() - begin).count()) / 1e9;
    result_.counters = sim_.cluster.counters();
    return result_;
  }

 private:
  using Image = model::MirrorReport::Image;

  static constexpr std::chrono::seconds kLimit{240};

  Duration Between(int min, int max) {
    return dice_.Between(std::chrono::seconds(min),
                         std::chrono::seconds(max) + std::chrono::milliseconds(1));
  }
  void Pass(int min, int max) { world_.RunUntil(world_.now() + Between(min, max)); }
  SimHost& AnyHost() { return *sim_.hosts[dice_.Below(sim_.hosts.size())]; }

  const std::pair<const model::RecordName, model::Mirror>* AnyMirror() {
    const auto& all = sim_.rules.truth().records().Of<model::Mirror>();
    return all.empty() ? nullptr
                       : &*std::next(all.begin(), static_cast<int>(dice_.Below(all.size())));
  }

  template <typename Result>
  void Track(const std::string& what, client::Future<Result> request) {
    ++result_.operations;
    std::move(request).Then([this, what](const absl::StatusOr<Result>& result) {
      if (result.ok()) sim_.cluster.Count("orders stored: " + what);
    });
  }

  void Up() {
    control::DeployRequest request = MirroredCluster::Request("shop", dice_.OneIn(4) ? 2 : 1);
    request.package.mirror_bytes = static_cast<int64_t>(1 + dice_.Below(3)) << 30;
    Track("up with two copies", control::Deploy(sim_.context, std::move(request)));
  }

  void Operate() {
    const auto* const mirror = AnyMirror();
    if (backup_.is_under_way()) return;
    if (mirror == nullptr || dice_.OneIn(3)) return Up();
    Track("move of a mirror",
          control::MoveMirror(sim_.context, mirror->first.name, AnyHost().name()));
  }

  void HealLater(const std::string& fault, std::function<void()> heal) {
    const Instant when = world_.now() + (dice_.OneIn(10) ? Between(70, 90) : Between(0, 25));
    healed_at_ = std::max(healed_at_, when);
    world_.At(when, std::move(heal));
    ++result_.faults;
    sim_.cluster.Count("fault: " + fault);
  }

  void Strike() {
    const auto* const mirror = AnyMirror();
    SimHost& host =
        mirror != nullptr && dice_.OneIn(2) ? sim_.Host(mirror->second.primary) : AnyHost();
    const uint64_t kind = dice_.Below(12);
    if (kind < 3) {
      host.LosePower();
      HealLater("host without power", [&host] { host.Boot(); });
    } else if (kind < 8) {
      Partition(host, /*from_store=*/kind<6, /*from_peers=*/kind> 3);
    } else if (kind == 8) {
      host.KillAgent();
      HealLater("agent killed", [&host] { host.StartAgent(); });
    } else if (kind == 9) {
      for (const auto& one : sim_.hosts) {
        one->LosePower();
        HealLater("all hosts without power", [&one] { one->Boot(); });
      }
    } else if (!backup_.began()) {
      sim_.cluster.Count("fault: store with mirrors restored");
      backup_.Restore();
    }
  }

  void Partition(SimHost& host, bool from_store, bool from_peers) {
    if (from_store) host.Cut();
    if (from_peers) sim_.mirrors.drbd().Cut(host.address());
    HealLater(from_peers ? "link between copies cut" : "host cut off from the store",
              [=, this, &host] {
                if (from_store) host.Restore();
                if (from_peers) sim_.mirrors.drbd().Heal(host.address());
              });
  }

  // A restored store and a failed rollout wait for their user. Everything else heals by itself.
  void Settle() {
    const auto& apps = sim_.rules.truth().apps();
    const bool is_ready = !apps.empty() && apps.begin()->second.status &&
                          apps.begin()->second.status->step == model::RolloutStatus::Step::kReady;
    if (!is_ready || backup_.began()) Up();
    std::string trouble = AwaitHealing();
    if (!trouble.empty() && backup_.began() && DiscardRevivedMirrors()) trouble = AwaitHealing();
    if (!trouble.empty()) sim_.rules.Broken(trouble);
  }

  // Returns the trouble that is left after kLimit.
  std::string AwaitHealing() {
    const Quiet quiet(sim_.rules, sim_.hosts);
    for (const Instant end = world_.now() + kLimit; true;) {
      const size_t before = sim_.mirrors.AcknowledgedOn("shop_rows");
      Pass(2, 2);
      std::string trouble = sim_.mirrors.Trouble() + quiet.Trouble();
      if (sim_.mirrors.AcknowledgedOn("shop_rows") == before)
        trouble += "; nothing writes to shop_rows";
      if (trouble.empty() || world_.now() > end) return trouble;
    }
  }

  // A restore can bring back a removed mirror that only its primary has deleted. The cluster cannot
  // know that the last image is empty, and leaves it to the user. Returns whether there was one.
  bool DiscardRevivedMirrors() {
    const model::ClusterView& view = sim_.rules.truth();
    bool found = false;
    for (const auto& [key, mirror] : view.records().Of<model::Mirror>()) {
      const auto image_is = [&, name = key.name](const auto& host, Image image) {
        const model::MirrorReport* const report = FindMirrorReport(view, name, host);
        return report != nullptr && report->image == image;
      };
      if (!image_is(mirror.primary, Image::kMissing) || image_is(mirror.copy, Image::kMissing) ||
          !VolumesOfMirror(view, key.name).empty())
        continue;
      Track("removal of a revived mirror", control::DiscardMirrorCopy(sim_.context, key.name, {}));
      found = true;
    }
    return found;
  }

  MirroredCluster sim_;
  World& world_;
  Dice& dice_;
  OldBackup backup_;
  HostFaults faults_;
  Instant healed_at_{};
  SeedResult result_;
};

}  // namespace

SeedResult RunCopies(uint64_t seed) { return CopiesRun(seed).Run(); }

}  // namespace keelson::sim
