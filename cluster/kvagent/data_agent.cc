#include "cluster/kvagent/data_agent.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cluster/api/data_client.h"
#include "cluster/kvagent/log.h"
#include "cluster/model/confinement.h"

namespace keelson::agent {
namespace {

using content::Store;

// A job delivers in the name of its service, whose files it has.
std::string DeliveringService(const model::Allocation& allocation) {
  const std::string& name = allocation.service();
  return allocation.is_job() ? name.substr(0, name.rfind("-run-")) : name;
}

void LogDelivery(const content::Delivery& delivery, const content::Outcome& outcome) {
  if (outcome.changes == 0 && outcome.conflicts.empty()) return;
  Info("delivered files of a project",
       JsonObject()
           .Text("volume", delivery.volume)
           .Int("changes", outcome.changes)
           .Uint("withheld", outcome.conflicts.size() + outcome.spared.size()));
}

absl::Status DeliverWithPeers(Store& store, const content::Delivery& delivery, Store::Keep keep,
                              api::HostClient& client, const std::vector<api::HostAddress>& peers) {
  constexpr absl::Duration kConnectTimeout = absl::Seconds(3);
  std::vector<std::string> errors;
  auto outcome = store.Deliver(delivery, keep);
  // A peer is asked again as long as it helps: first for the manifest, and then for the files.
  for (auto peer = peers.begin(); outcome.ok() && !outcome->missing.empty();) {
    if (peer == peers.end()) {
      return absl::FailedPreconditionError(
          absl::StrCat("no live host has the files for ", delivery.volume,
                       "; run `kvctl up` to send them again", absl::StrJoin(errors, "")));
    }
    const std::vector<std::string> missing = std::move(outcome->missing);
    absl::Status fetched = client.Reach(*peer, kConnectTimeout);
    if (fetched.ok()) {
      fetched =
          api::FetchBlobs(client, *peer, delivery.volume, missing, store.BlobsOf(delivery.volume));
    }
    if (!fetched.ok()) errors.push_back(absl::StrCat(" (", fetched.message(), ")"));
    outcome = store.Deliver(delivery, keep);
    if (!fetched.ok() || (outcome.ok() && outcome->missing == missing)) ++peer;
  }
  if (outcome.ok()) LogDelivery(delivery, *outcome);
  return outcome.status();
}

// Returns the paths in the volume of `outer` on which the container mounts other data.
std::map<std::string, content::Entry::Kind> MountPointsIn(const model::MountSpec& outer,
                                                          const model::ServiceSpec& spec) {
  using Kind = content::Entry::Kind;
  std::map<std::string, Kind> points;
  const std::string prefix = std::string(model::WithoutTrailingSlash(outer.target)) + "/";
  for (const model::MountSpec& inner : spec.mounts) {
    if (!outer.read_only || !inner.content || !inner.target.starts_with(prefix)) continue;
    const std::string below(model::WithoutTrailingSlash(inner.target.substr(prefix.size())));
    points[content::Join(outer.content->subpath, below)] =
        inner.content->is_file ? Kind::kFile : Kind::kDirectory;
  }
  return points;
}

}  // namespace

client::Future<Done> DataAgent::Deliver(const model::Allocation& allocation,
                                        const model::MountSpec& mount) {
  const content::Delivery delivery{mount.source, DeliveringService(allocation), *mount.content};
  // A host that joins later gets the files of a global service from the others.
  const auto keep = allocation.slot.is_global() ? Store::Keep::kAlways : Store::Keep::kIfSmall;
  const auto points = MountPointsIn(mount, *allocation.spec);
  return parts_.workers.Run([this, delivery, keep, points, peers = parts_.peers.LivePeers()] {
    if (!content::IsVolumeName(delivery.volume))
      return absl::InvalidArgumentError(delivery.volume + " is not the name of a volume");
    absl::Status status = DeliverWithPeers(store_, delivery, keep, parts_.peers.client(), peers);
    for (const auto& [path, kind] : points) {
      if (status.ok()) status = store_.MakeMountPoint(delivery.volume, path, kind);
    }
    return status;
  });
}

Background DataAgent::Run(Task task, client::Promise<Done> result) {
  KEELSON_AWAIT_RESULT(done, task());
  result.Set(std::move(done));
}

absl::Status DataAgent::Await(Task task) {
  const client::Promise<Done> result(parts_.loop);
  parts_.loop.Post([this, work = std::move(task), result] { scope_.Spawn(Run(work, result)); });
  absl::Status status = result.GetFuture().Get(absl::Minutes(1)).status();
  if (!absl::IsDeadlineExceeded(status)) return status;
  return absl::DeadlineExceededError("the store has not confirmed the volume yet");
}

api::DataHandler DataAgent::Handler() {
  const auto record = [this](const model::SlotId& owner, const model::DataMount& mount) {
    return Await([this, owner, mount] {
      return parts_.host.volumes().Record(owner, mount, absl::ToUnixMillis(absl::Now()));
    });
  };
  const auto report = [this](const std::string& name) {
    return Await([this, name] { return parts_.host.volumes().Report(name); });
  };
  const auto find_host_path = [this](const std::string& name) {
    const client::Promise<std::optional<std::string>> path(parts_.loop);
    parts_.loop.Post([this, name, path] { path.Set(parts_.host.volumes().FindHostPath(name)); });
    return path.GetFuture().Get().value_or(std::nullopt);
  };
  const auto check_confinement = [this](const model::AppId& app, const model::DataMount& mount,
                                        const model::VolumeSpec& spec) {
    const client::Promise<Done> result(parts_.loop);
    parts_.loop.Post([this, app, mount, spec, result] {
      const ViewCache& cache = parts_.host.cache();
      if (!cache.is_complete())
        return result.Set(
            absl::UnavailableError("the agent has not read the store yet; try again"));
      const auto breach = BreachOf(cache.view().records(), app, mount, spec);
      if (breach) return result.Set(absl::FailedPreconditionError(*breach));
      result.Set(Done());
    });
    return result.GetFuture().Get().status();
  };
  return {&store_, record, report, find_host_path, check_confinement};
}

Background DataAgent::Sweep() {
  const auto sweep = [this] {
    store_.Sweep(absl::Now());
    return absl::OkStatus();
  };
  while (true) {
    KEELSON_AWAIT(parts_.loop.Sleep(absl::Hours(1)));
    KEELSON_AWAIT(parts_.workers.Run(sweep));
  }
}

}  // namespace keelson::agent
