#include "tests/trash/sim_transfers.h"

#include "absl/algorithm/container.h"
#include "cluster/drivers/engine/volume_api.h"
#include "tests/hosts/fake_trees.h"

namespace keelson::sim {
namespace {

class Transfers final : public agent::MoveSender, public agent::MoveReceiver {
 public:
  using Result = client::Future<client::Done>;
  using Work = agent::SharedMoveWork;

  Transfers(SimCluster& cluster, const std::vector<std::unique_ptr<SimHost>>& hosts,
            const SimHost& host, const SimHost::AgentParts& given)
      : cluster_(cluster),
        hosts_(hosts),
        host_(host),
        link_(given.parts.link),
        disk_(given.parts.disk),
        trees_(given.trees),
        loop_(given.parts.client) {}

  Result CheckIdle(Work work) override {
    KEELSON_AWAIT_OK(link_.Run(engine::ListVolumes()));
    for (const auto& [id, container] : host_.engine().containers()) {
      for (const std::string& name : testing::FakeEngine::VolumesOf(container)) {
        if (container.status != "exited" && work->move.volumes.contains(name))
          co_return absl::UnavailableError(container.name + " can write");
      }
    }
    co_return client::Done();
  }

  Result Check(Work work) override {
    KEELSON_AWAIT_VALUE(volumes, link_.Run(engine::ListVolumes()));
    for (const engine::Volume& volume : volumes) {
      if (work->move.volumes.contains(volume.name)) co_return absl::AlreadyExistsError(volume.name);
    }
    const agent::TreeSize size{std::ssize(work->move.volumes) * testing::FakeTrees::kRowsBytes};
    if (absl::Status room = trees_.CheckRoom("/var", size); !room.ok()) co_return room;
    co_return client::Done();
  }

  Result Prepare(Work work) override { return Copy(std::move(work), agent::Moves::Pass::kLive); }
  Result Finish(Work work) override { return Copy(std::move(work), agent::Moves::Pass::kLast); }
  Result Commit(Work /*work*/) override {
    cluster_.Count("moves that switched");
    return loop_.Sleep(absl::ZeroDuration());
  }
  Result Undo(Work work) override {
    for (const auto& [name, volume] : work->move.volumes) {
      KEELSON_AWAIT_RESULT(removed, link_.Run(engine::RemoveVolume(name)));
      if (!removed.ok() && !absl::IsNotFound(removed.status())) co_return removed;
    }
    cluster_.Count("incomplete copies removed");
    co_return client::Done();
  }
  Result RemoveReplaced(Work /*work*/) override { co_return absl::InternalError("not a copy"); }

 private:
  Result Copy(Work work, agent::Moves::Pass pass) {
    SimHost& source = **absl::c_find_if(
        hosts_, [&work](const auto& host) { return host->name() == work->move.from; });
    for (const auto& [name, volume] : work->move.volumes) {
      engine::VolumeOptions options{name};
      options.labels[engine::kProjectLabel] = volume.next.owner.app().str();
      KEELSON_AWAIT_OK(link_.Run(engine::CreateVolume(options)));
      if (!source.has_agent()) co_return absl::UnavailableError("the source does not respond");
      const auto allowed =
          source.agent()->moves().AuthorizeRead(work->id, host_.name(), name, pass);
      if (!allowed.ok()) co_return allowed.status();
      const std::string directory = testing::FakeEngine::PathOf(name);
      if (!source.engine().volumes().contains(name) || !source.disk().Exists(directory))
        co_return absl::NotFoundError(name);
      const std::string file = directory + testing::FakeTrees::kRows;
      const std::string rows = source.disk().Read(file).value_or("0");
      // An interrupted pass leaves a copy that is neither the old nor the new one.
      if (disk_.Read(file).value_or("0") != rows) disk_.RemoveAll(file);
      KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(cluster_.dice().Below(1500))));
      if (work->cancelled || !host_.engine().volumes().contains(name))
        co_return absl::CancelledError(name);
      if (absl::Status written = disk_.Write(file, rows, {}); !written.ok()) co_return written;
    }
    co_return client::Done();
  }

  SimCluster& cluster_;
  const std::vector<std::unique_ptr<SimHost>>& hosts_;
  const SimHost& host_;
  engine::Link& link_;
  agent::Disk& disk_;
  agent::Trees& trees_;
  const client::EventLoop loop_;
};

}  // namespace

void AddTransfers(SimCluster& cluster, const std::vector<std::unique_ptr<SimHost>>& hosts) {
  for (const auto& host : hosts) {
    host->extensions.emplace_back([&](const SimHost::AgentParts& parts) {
      auto transfers = std::make_shared<Transfers>(cluster, hosts, *host, parts);
      parts.host.moves().SetSender(transfers.get());
      parts.host.moves().SetReceiver(model::Move::Kind::kCopy, transfers.get());
      parts.host.SetFeature(model::kMovesFeature, absl::OkStatus());
      return transfers;
    });
  }
}

}  // namespace keelson::sim
