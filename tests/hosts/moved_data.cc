#include "tests/hosts/moved_data.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/engine/volume_api.h"

namespace keelson::sim {

class MovedData::Transfers final : public agent::MoveSender, public agent::MoveReceiver {
 public:
  using Result = client::Future<client::Done>;
  using Work = agent::SharedMoveWork;

  Transfers(MovedData& data, const SimHost& host, const agent::Host::Parts& parts)
      : data_(data), host_(host), link_(parts.link), loop_(parts.client) {}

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
    co_return client::Done();
  }

  Result Prepare(Work work) override { return Copy(std::move(work), agent::Moves::Pass::kLive); }
  Result Finish(Work work) override { return Copy(std::move(work), agent::Moves::Pass::kLast); }
  Result Commit(Work /*work*/) override {
    data_.cluster_.Count("moves that switched");
    return loop_.Sleep(absl::ZeroDuration());
  }
  Result Undo(Work work) override { return Remove(std::move(work), "incomplete copies removed"); }
  Result RemoveOld(Work work) override { return Remove(std::move(work), "old copies removed"); }
  Result RemoveReplaced(Work /*work*/) override { co_return absl::InternalError("not a copy"); }

 private:
  Result Copy(Work work, agent::Moves::Pass pass) {
    const SimHost& source = **absl::c_find_if(
        data_.hosts_, [&work](const auto& host) { return host->name() == work->move.from; });
    for (const auto& [name, volume] : work->move.volumes) {
      engine::VolumeOptions options{name};
      options.labels[engine::kProjectLabel] = volume.next.owner.app().str();
      KEELSON_AWAIT_OK(link_.Run(engine::CreateVolume(options)));
      if (!source.has_agent()) co_return absl::UnavailableError("the source does not respond");
      const auto allowed =
          data_.agents_.at(source.name())->AuthorizeRead(work->id, host_.name(), name, pass);
      if (!allowed.ok()) co_return allowed.status();
      if (data_.ContentOf(source, name) == nullptr) co_return absl::NotFoundError(name);
      const int64_t content = *data_.ContentOf(source, name);
      // An interrupted pass leaves a mixture of old and new blocks.
      if (int64_t* const own = data_.ContentOf(host_, name); own != nullptr && *own != content)
        *own = -1;
      KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(data_.cluster_.dice().Below(1500))));
      if (work->cancelled || data_.ContentOf(host_, name) == nullptr)
        co_return absl::CancelledError(name);
      *data_.ContentOf(host_, name) = content;
    }
    co_return client::Done();
  }

  Result Remove(Work work, const char* counter) {
    for (const auto& [name, volume] : work->move.volumes) {
      KEELSON_AWAIT_RESULT(removed, link_.Run(engine::RemoveVolume(name)));
      if (!removed.ok() && !absl::IsNotFound(removed.status())) co_return removed;
    }
    data_.cluster_.Count(counter);
    co_return client::Done();
  }

  MovedData& data_;
  const SimHost& host_;
  engine::Link& link_;
  const client::EventLoop loop_;
};

MovedData::MovedData(SimCluster& cluster, const Rules& rules,
                     const std::vector<std::unique_ptr<SimHost>>& hosts)
    : cluster_(cluster), rules_(rules), hosts_(hosts) {
  for (const auto& host : hosts) {
    host->extensions.emplace_back([this, &host](const SimHost::AgentParts& parts) {
      auto transfers = std::make_shared<Transfers>(*this, *host, parts.parts);
      parts.host.moves().SetSender(transfers.get());
      parts.host.moves().SetReceiver(model::Move::Kind::kCopy, transfers.get());
      parts.host.SetFeature(model::kMovesFeature, absl::OkStatus());
      agents_[host->name()] = &parts.host.moves();
      return transfers;
    });
  }
  Write();
}

int64_t* MovedData::ContentOf(const SimHost& host, const std::string& volume) {
  const auto found = host.engine().volumes().find(volume);
  if (found == host.engine().volumes().end()) return nullptr;
  return &copies_[{host.name(), found->second.TextOf("CreatedAt")}];
}

void MovedData::Write() {
  cluster_.world().After(std::chrono::milliseconds(50), [this] { Write(); });
  for (const auto& host : hosts_) {
    for (const auto& [id, container] : host->engine().containers()) {
      if (!host->has_power() || container.status != "running") continue;
      for (const std::string& volume : testing::FakeEngine::VolumesOf(container)) {
        int64_t& content = *ContentOf(*host, volume);
        if (content != written_[volume]) {
          rules_.Broken(absl::StrCat(container.name, " on ", host->name(), " finds ", content,
                                     " of the ", written_[volume], " writes to ", volume));
        }
        content = ++written_[volume];
      }
    }
  }
}

}  // namespace keelson::sim
