#include "cluster/control/data/compose_data.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/data/project_data.h"

namespace keelson::control {
namespace {

struct Adoption {
  api::HostAddress host = {};
  api::VolumeCreation volume = {};
};

// Returns nothing if the service no longer mounts such data there. Host paths need no record.
std::optional<api::VolumeCreation> VolumeFor(const model::ApplicationSpec& application,
                                             const api::ComposeMount& source) {
  const auto service = application.services.find(source.service);
  if (service == application.services.end()) return std::nullopt;
  const model::ServiceSpec& spec = *service->second;
  api::VolumeCreation volume{.slot = {{application.name, source.service},
                                      IsGlobal(spec) ? SlotId::kGlobal : source.number},
                             .source = source};
  const model::MountSpec image_volume{.target = source.target};
  const model::MountSpec* const found = FindMount(application, source.service, source.target);
  const model::MountSpec& mount = found != nullptr ? *found : image_volume;
  // The engine names an anonymous volume with 64 hexadecimal digits.
  const bool is_anonymous = source.is_volume && content::IsDigest(source.source);
  if (is_anonymous && LocalDataOf(mount) == model::DataKind::kAnonymousVolume) {
    volume.mount = {model::AnonymousVolumeName(volume.slot, mount),
                    model::DataKind::kAnonymousVolume, mount.target};
  } else if (!source.is_volume && mount.content) {
    volume.mount = {mount.source, model::DataKind::kProjectDirectory};
    volume.subpath = mount.content->subpath;
  } else {
    return std::nullopt;
  }
  return volume;
}

// Returns another host on which the cluster has data of the service that mounts `source`. The
// service would stay there, and not use Compose's data. Each host of a global service has its own.
std::optional<std::string> FindRivalHost(const model::ClusterView& view,
                                         const model::ApplicationSpec& application,
                                         const api::ComposeMount& source, const std::string& host) {
  const auto service = application.services.find(source.service);
  if (service == application.services.end() || IsGlobal(*service->second)) return std::nullopt;
  const auto record = source.is_volume ? ValidRecordOf(view, source.source) : std::nullopt;
  if (record && record->host != host) return record->host;
  for (const TaskLocation& task : LocateTasks(view, application.name, {source.service})) {
    if (task.host.name != host) return task.host.name;
  }
  return std::nullopt;
}

absl::StatusOr<std::vector<Adoption>> PlanAdoptions(const model::ClusterView& view,
                                                    const model::ApplicationSpec& application,
                                                    const std::vector<ComposeData>& found) {
  std::vector<Adoption> adoptions;
  std::map<std::string, std::string> hosts;  // by volume
  for (const ComposeData& data : found) {
    for (const api::ComposeMount& source : data.mounts) {
      if (const auto other = FindRivalHost(view, application, source, data.host.name)) {
        return Refused(absl::FailedPreconditionError(
            absl::StrCat(source.container, " on ", data.host.name, " has data of ", source.service,
                         ", for which ", *other, " has other data; remove one of the two first")));
      }
      std::optional<api::VolumeCreation> volume = VolumeFor(application, source);
      if (!volume) continue;
      const std::string name = volume->mount.name;
      const auto record = ValidRecordOf(view, name);
      const auto [first, is_new] = hosts.emplace(name, data.host.name);
      const std::string rival = record ? record->host : first->second;
      const bool is_shared = !is_new && volume->mount.kind == model::DataKind::kAnonymousVolume;
      if (!volume->slot.is_global() && (rival != data.host.name || is_shared)) {
        return Refused(absl::FailedPreconditionError(absl::StrCat(
            source.target, " of ", source.container, " on ", data.host.name, " would become ", name,
            ", for which ", rival, " has other data; remove one of the two first")));
      }
      adoptions.push_back({data.host, *std::move(volume)});
    }
  }
  return adoptions;
}

}  // namespace

Future<std::vector<ComposeData>> FindComposeData(const Context& context,
                                                 const model::ClusterView& view, AppId app) {
  std::vector<ComposeData> found;
  if (!context.agents.ok() || context.data == nullptr) co_return found;
  for (const api::HostAddress& host : AgentsWithEngine(view)) {
    KEELSON_AWAIT_RESULT(reached, (*context.agents)->Ping(host, kPingTimeout));
    if (!reached.ok()) continue;
    KEELSON_AWAIT_RESULT(mounts,
                         context.data->ListComposeMounts(host, app, api::ComposeAction::kLook));
    if (absl::IsUnimplemented(mounts.status())) {
      context.Report(DataNotice{DataNotice::Kind::kNotTakenOver, app.str(), host.name});
      continue;
    }
    if (!mounts.ok()) co_return Refused(mounts.status());
    if (!mounts->empty()) found.push_back({host, *std::move(mounts)});
  }
  co_return found;
}

std::vector<api::ComposeMount> AllMountsOf(const std::vector<ComposeData>& found) {
  std::vector<api::ComposeMount> all;
  for (const ComposeData& data : found)
    all.insert(all.end(), data.mounts.begin(), data.mounts.end());
  return all;
}

Future<Done> AdoptComposeData(const Context& context, const model::ClusterView& view,
                              const model::ApplicationSpec& application,
                              std::vector<ComposeData> found) {
  const auto adoptions = PlanAdoptions(view, application, found);
  if (!adoptions.ok()) co_return adoptions.status();
  for (const ComposeData& data : found) {
    KEELSON_AWAIT_OK(
        context.data->ListComposeMounts(data.host, application.name, api::ComposeAction::kStop));
  }
  for (const auto& [host, volume] : *adoptions) {
    KEELSON_AWAIT_RESULT(created, context.data->CreateVolume(host, volume));
    if (created.ok()) continue;
    co_return absl::FailedPreconditionError(
        absl::StrCat(volume.source->target, " of ", volume.source->container, " on ", host.name,
                     " was not taken over: ", created.status().message(),
                     ". The containers are stopped and have all their data; `docker compose start` "
                     "resumes them"));
  }
  co_return Done();
}

}  // namespace keelson::control
