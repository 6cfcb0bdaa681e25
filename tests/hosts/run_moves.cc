#include "tests/hosts/run_moves.h"

#include "client/keelson/internal/core.h"
#include "cluster/control/deploy/deploy.h"
#include "cluster/control/volumes/moves.h"
#include "cluster/schedule/move_plan.h"
#include "tests/hosts/host_faults.h"
#include "tests/hosts/person.h"
#include "tests/hosts/quiet.h"
#include "tests/trash/sim_transfers.h"
#include "tests/trash/written_data.h"

namespace keelson::sim {
namespace {

class MovesRun {
 public:
  explicit MovesRun(uint64_t seed) : cluster_(seed, 3, SimCluster::Stores::kCalm) {
    cluster_.truth().LetValuesRepeat();
    cluster_.on_applied_too = [this](SimMember&, std::span<const storage::Change> changes) {
      rules_.OnApplied(changes);
      MaybeStrikeAtSwitch();
    };
    AddTransfers(cluster_, hosts_);
    for (const auto& host : hosts_) {
      host->keeps_index = seed % 3 == 0;
      host->is_manager = host == hosts_[0] || !host->keeps_index;
      host->StartAgent();
    }
  }

  SeedResult Run() {
    const Instant begin = world_.now();
    Pass(4, 5);
    Up();
    Pass(4, 6);
    if (!dice_.OneIn(3)) faults_.Start();
    for (const Instant end = world_.now() + Between(40, 90); world_.now() < end; Pass(0, 6))
      Operate();
    striking_ = false;
    faults_.HealEverything();
    Pass(60, 61);
    Settle();
    result_.trace = world_.trace();
    result_.faults = faults_.faults();
    result_.simulated_seconds = static_cast<double>((world_.now() - begin).count()) / 1e9;
    result_.counters = cluster_.counters();
    return result_;
  }

 private:
  HostFaults::Hosts MakeHosts() {
    HostFaults::Hosts hosts;
    for (int i = 1; i <= 3; ++i) hosts.push_back(std::make_unique<SimHost>(cluster_, rules_, i));
    return hosts;
  }
  Duration Between(int min, int max) {
    return dice_.Between(std::chrono::seconds(min), std::chrono::seconds(max));
  }
  void Pass(int min, int max) { world_.RunUntil(world_.now() + Between(min, max)); }
  SimHost& AnyHost() { return *hosts_[dice_.Below(hosts_.size())]; }

  // The image of `db` has a volume of its own, which has to move along.
  void Up() {
    model::ApplicationSpec spec{.name = model::AppId("shop")};
    model::ServiceSpec db{.image = dice_.OneIn(2) ? "stateful:1" : "stateful:2"};
    db.restart = model::Restart{.mode = model::Restart::Mode::kAlways};
    db.mounts = {{.source = "shop_rows", .target = "/rows"}};
    spec.volumes["shop_rows"] = {};
    spec.services["db"] = db;
    db.image = "good:1";
    if (dice_.OneIn(2)) spec.services["second"] = db;
    agent::Detach(control::Deploy(context_, {.package = {.application = std::move(spec)}}));
  }

  void Operate() {
    if (backup_.is_under_way()) return;
    ++result_.operations;
    if (dice_.OneIn(8)) return Up();
    if (dice_.OneIn(8)) return agent::Detach(control::CancelMove(context_, "shop_rows"));
    // Two users may ask at the same time.
    do {
      auto move = schedule::GatherMove(rules_.truth(), {"shop_rows"}, schedule::Named::kByUser,
                                       context_.now() + static_cast<int64_t>(dice_.Below(100)));
      if (move.ok()) move = schedule::AimMove(rules_.truth(), *move, AnyHost().name());
      if (!move.ok()) continue;
      move->keep_old = dice_.OneIn(8);
      agent::Detach(control::StartMove(context_, *move));
    } while (dice_.OneIn(3));
  }

  // Random faults seldom meet the moment between the last pass and the switch.
  void MaybeStrikeAtSwitch() {
    for (const auto& [id, report] : rules_.truth().records().Of<model::MoveReport>()) {
      if (!report.complete || !completed_.insert(id.name).second) continue;
      if (!striking_ || backup_.began() || dice_.OneIn(2)) continue;
      if (dice_.OneIn(2)) {
        backup_.KeepNow();
        cluster_.Count("stores restored to the moment before a switch");
        world_.After(Between(0, 25), [this] { backup_.Restore(); });
      }
      for (const auto& host : hosts_) {
        if (!dice_.OneIn(3)) continue;
        world_.After(Between(0, 1) / (dice_.OneIn(2) ? 1 : 1000), [&host] { host->LosePower(); });
        world_.After(Between(2, 55), [&host] { host->Boot(); });
      }
    }
  }

  std::string Trouble() const {
    const model::ClusterView& view = rules_.truth();
    if (const auto id = model::FindMoveOf(view, "shop_rows"))
      return "the move " + *id + " does not end";
    if (!view.records().Of<model::MoveReport>().empty()) return "the report of a move stays";
    const auto& status = view.apps().at(model::AppId("shop")).status;
    if (!status || status->step != model::RolloutStatus::Step::kReady || !status->waiting.empty())
      return "shop is not ready: " + (status ? ToJson(*status) : "");
    return Quiet(rules_, hosts_).Trouble();
  }

  // A restored store and a failed rollout wait for their user.
  void Settle() {
    constexpr std::chrono::seconds kLimit{240};
    world_.RunUntil(world_.now() + kLimit, [this] { return !backup_.is_under_way(); });
    if (backup_.began()) Pass(30, 31);
    Up();
    Pass(10, 11);
    world_.RunUntil(world_.now() + kLimit, [this] { return Trouble().empty(); });
    if (const std::string trouble = Trouble(); !trouble.empty()) rules_.Broken(trouble);
  }

  SimCluster cluster_;
  World& world_ = cluster_.world();
  Dice& dice_ = cluster_.dice();
  Rules rules_{cluster_};
  HostFaults::Hosts hosts_ = MakeHosts();
  WrittenData data_{cluster_, rules_, hosts_, nullptr};
  OldBackup backup_{cluster_, rules_, hosts_};
  HostFaults faults_{cluster_, hosts_, backup_};
  const std::shared_ptr<AgentLoop> loop_ = std::make_shared<AgentLoop>(world_, 0);
  const client::Client client_{std::make_shared<client::internal::Core>(
      client::ClientOptions{}, std::vector<std::string>{"m1:1", "m2:1", "m3:1"}, loop_,
      std::make_shared<MemberLink>(cluster_, loop_, std::make_shared<Way>()))};
  const control::Context context_ = UserContext(cluster_, client_);
  std::set<std::string> completed_;
  bool striking_ = true;
  SeedResult result_;
};

}  // namespace

SeedResult RunMoves(uint64_t seed) { return MovesRun(seed).Run(); }

}  // namespace keelson::sim
