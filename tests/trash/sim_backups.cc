#include "tests/trash/sim_backups.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/backup/coordinator.h"
#include "cluster/backup/order_runner.h"
#include "cluster/backup/restore_receiver.h"
#include "tests/hosts/fake_trees.h"

namespace keelson::sim {

// As backup::BackupAgent, but it stands in for restic itself.
class SimBackups::Extension final : public backup::Work {
 public:
  using Result = client::Future<client::Done>;

  Extension(SimBackups& all, SimHost& host, const SimHost::AgentParts& given)
      : all_(all),
        host_(host),
        agent_(given.host),
        disk_(given.parts.disk),
        trees_(given.trees),
        loop_(given.parts.client),
        receiver_({given.parts.workers, given.engine, disk_, trees_, *agent_.volumes().trash(),
                   "/var/lib/kvagent"}),
        orders_(host.name(), agent_.publisher(), *this, agent_.volumes().trash()),
        coordinator_({given.parts.client, agent_.cache().view(), *this,
                      [this] { return agent_.scheduler_fence(); }, given.events.now,
                      given.events.log}) {
    agent_.moves().SetReceiver(model::Move::Kind::kRestore, &receiver_);
    agent_.SetFeature(model::kBackupsFeature, absl::OkStatus());
    loop_.Post([this] { scope_.Spawn(Reconcile()); });
  }

  client::Future<backup::Listing> List(std::string, model::AppId) override {
    KEELSON_AWAIT(TakeTime());
    co_return backup::Listing{all_.catalog_};
  }
  Result Remove(std::string, model::AppId, std::vector<std::string> snapshots) override {
    std::erase_if(all_.catalog_,
                  [&](const auto& one) { return absl::c_linear_search(snapshots, one.snapshot); });
    return TakeTime();
  }
  Result TagAsPartial(std::string, model::AppId, backup::Catalog) override { return TakeTime(); }
  Result Execute(std::shared_ptr<backup::Step> step) override {
    for (const model::OrderedVolume& volume : step->order.volumes) {
      KEELSON_AWAIT(TakeTime());
      if (step->cancelled) co_return absl::CancelledError("the order is gone");
      const absl::Status status = step->order.kind == model::BackupOrder::Kind::kSave
                                      ? Save(volume.backup)
                                      : Fetch(volume.backup, *step);
      if (!status.ok()) co_return status;
    }
    co_return client::Done();
  }
  void KeepOnly(const std::set<int64_t>& runs) override {
    for (const std::string& run : disk_.List(kRuns)) {
      if (!runs.contains(std::stoll(run))) disk_.RemoveAll(absl::StrCat(kRuns, "/", run));
    }
  }
  std::string RandomBytes(size_t count) override { return std::string(count, 'x'); }

 private:
  static constexpr char kRuns[] = "/var/lib/kvagent/backup/runs";

  Result TakeTime() { return loop_.Sleep(absl::Milliseconds(all_.cluster_.dice().Below(700))); }

  agent::Background Reconcile() {
    while (true) {
      KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(250)));
      if (!agent_.cache().is_complete() || agent_.is_settling()) continue;
      orders_.Reconcile(agent_.cache().view());
      coordinator_.Reconcile();
    }
  }

  absl::Status Save(model::VolumeBackup saved) {
    const std::optional<int64_t> content = WrittenData::ContentOf(host_, saved.volume);
    if (!content) return absl::NotFoundError(saved.volume);
    saved.entry = "data";
    saved.snapshot = absl::StrCat("s", all_.contents_.size());
    all_.contents_[saved.snapshot] = *content;
    all_.catalog_.push_back(std::move(saved));
    absl::c_stable_sort(all_.catalog_,
                        [](const auto& a, const auto& b) { return a.time < b.time; });
    return absl::OkStatus();
  }

  absl::Status Fetch(const model::VolumeBackup& saved, backup::Step& step) {
    if (absl::Status room = trees_.CheckRoom(kRuns, {testing::FakeTrees::kRowsBytes}); !room.ok())
      return room;
    const int64_t content = all_.contents_.at(saved.snapshot);
    const std::string path =
        absl::StrCat(kRuns, "/", step.order.run, "/", saved.snapshot, "/", content);
    step.paths[saved.snapshot] = path;
    all_.data_.Allow(saved.volume, content);
    // Like restic, it does not sync.
    return disk_.WriteUnsynced(path + testing::FakeTrees::kRows, absl::StrCat(content));
  }

  SimBackups& all_;
  SimHost& host_;
  agent::Host& agent_;
  agent::Disk& disk_;
  agent::Trees& trees_;
  const client::EventLoop loop_;
  backup::RestoreReceiver receiver_;
  backup::OrderRunner orders_;
  backup::Coordinator coordinator_;
  agent::Scope scope_;
};

SimBackups::SimBackups(SimCluster& cluster, const SimMirrors::Hosts& hosts, WrittenData& data)
    : cluster_(cluster), data_(data) {
  for (const auto& host : hosts) {
    host->extensions.emplace_back([this, &host](const SimHost::AgentParts& parts) {
      return std::make_shared<Extension>(*this, *host, parts);
    });
  }
}

}  // namespace keelson::sim
