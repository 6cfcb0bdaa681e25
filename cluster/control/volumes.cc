#include "cluster/control/volumes.h"

#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/tasks.h"
#include "cluster/model/inventory.h"

namespace keelson::control {
namespace {

// An anonymous volume of shop/web has a name such as "shop_web_1_var_lib".
bool IsAnonymousVolumeOf(absl::string_view volume, const AppId& app, const std::string& service) {
  return absl::ConsumePrefix(&volume, absl::StrCat(app.str(), "_", service, "_")) &&
         !volume.empty() && absl::ascii_isdigit(static_cast<unsigned char>(volume[0]));
}

std::vector<VolumeCopy> AllVolumes(const model::ClusterView& view) {
  std::vector<VolumeCopy> copies;
  for (model::Volume& volume : model::VolumesIn(view)) {
    const model::HostView& host = view.hosts().at(volume.host);
    KEELSON_CHECK(host.info.has_value(), "only a host with an info record has volumes");
    copies.push_back({.name = std::move(volume.name),
                      .host = AgentAddress(volume.host, *host.info),
                      .host_is_lost = !host.live,
                      .users = std::move(volume.users)});
  }
  return copies;
}

Future<Done> RemoveVolumeCopy(Agents& agents, VolumeCopy copy) {
  KEELSON_AWAIT_OK(agents.Ping(copy.host, absl::Seconds(3)));
  KEELSON_AWAIT_RESULT(removed, agents.RemoveVolume(copy.host, copy.name));
  if (absl::IsNotFound(removed.status())) co_return Done();
  co_return removed;
}

}  // namespace

Future<std::vector<VolumeCopy>> ListVolumes(const Context& context) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  co_return AllVolumes(view);
}

Future<VolumeCopy> FindVolume(const Context& context, std::string name,
                              std::optional<std::string> host) {
  KEELSON_AWAIT_VALUE(copies, ListVolumes(context));
  std::erase_if(copies, [&](const VolumeCopy& copy) {
    return copy.name != name || (host && copy.host.name != *host);
  });
  if (copies.size() == 1) co_return copies.front();
  if (copies.empty()) {
    co_return Refused(absl::NotFoundError(
        absl::StrCat("there is no volume ", name, "; `kvctl volume ls` lists the volumes")));
  }
  std::vector<std::string> hosts;
  hosts.reserve(copies.size());
  for (const VolumeCopy& copy : copies) hosts.push_back(copy.host.name);
  co_return Refused(absl::FailedPreconditionError(
      absl::StrCat(name, " is on ", absl::StrJoin(hosts, ", "), "; choose one with --host")));
}

Future<RemoveVolumesResult> RemoveVolumes(const Context& context, std::vector<std::string> names,
                                          std::optional<std::string> host) {
  std::vector<VolumeCopy> copies;
  for (const std::string& name : names) {
    KEELSON_AWAIT_VALUE(copy, FindVolume(context, name, host));
    if (!copy.users.empty()) co_return RemoveVolumesResult{.in_use = std::move(copy)};
    copies.push_back(std::move(copy));
  }
  KEELSON_AWAIT_OK(RemoveVolumeCopies(context, std::move(copies)));
  co_return RemoveVolumesResult();
}

std::vector<VolumeCopy> VolumesOwnedBy(const model::ClusterView& view, const AppId& app,
                                       const model::ApplicationSpec& spec) {
  std::set<std::string> names;
  for (const auto& [name, volume] : spec.volumes) {
    if (!volume.external) names.insert(name);
  }
  for (const auto& [name, service] : spec.services) {
    for (const model::MountSpec& mount : service->mounts) {
      if (mount.type == model::MountType::kData) names.insert(mount.source);
    }
  }
  std::vector<VolumeCopy> owned;
  for (VolumeCopy& copy : AllVolumes(view)) {
    bool is_owned = names.contains(copy.name);
    for (const auto& [name, service] : spec.services) {
      is_owned = is_owned || IsAnonymousVolumeOf(copy.name, app, name);
    }
    if (is_owned) owned.push_back(std::move(copy));
  }
  return owned;
}

Future<Done> RemoveVolumeCopies(const Context& context, std::vector<VolumeCopy> copies) {
  if (!context.agents.ok()) co_return context.agents.status();
  absl::StatusOr<Done> result = Done();
  for (const VolumeCopy& copy : copies) {
    KEELSON_AWAIT_RESULT(removed, RemoveVolumeCopy(**context.agents, copy));
    context.Report(VolumeRemoval{copy.name, copy.host.name, removed.status()});
    if (!removed.ok()) result = Refused(removed.status());
  }
  co_return result;
}

}  // namespace keelson::control
