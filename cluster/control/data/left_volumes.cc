#include "cluster/control/data/left_volumes.h"

#include <map>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::control {
namespace {

// The volume that the first replica has at the target of `mount`.
std::optional<model::DataMount> VolumeBehind(const model::ApplicationSpec& application,
                                             const std::string& service,
                                             const model::MountSpec& mount) {
  const model::ServiceSpec only{.mounts = {mount},
                                .ephemeral = application.services.at(service)->ephemeral};
  const auto data = model::DataOf({{application.name, service}, 1}, only, application.volumes);
  return data.empty() ? std::nullopt : std::optional(data.front());
}

// Returns the service's volumes by target. Only the records know those that an image declares.
std::map<std::string, std::string> VolumesInUse(const model::ClusterView& view,
                                                const model::ApplicationSpec& deployed,
                                                const std::string& service) {
  std::map<std::string, std::string> volumes;
  const SlotId slot{{deployed.name, service}, 1};
  for (const auto& [name, record] : view.resources().volumes()) {
    if (!record.removed && record.kind == model::DataKind::kAnonymousVolume &&
        record.owner == slot && FindMount(deployed, service, record.path) == nullptr)
      volumes[record.path] = name;
  }
  for (const model::MountSpec& mount : deployed.services.at(service)->mounts) {
    const auto data = VolumeBehind(deployed, service, mount);
    if (data && !data->ephemeral && data->kind != model::DataKind::kProjectDirectory &&
        ValidRecordOf(view, data->name))
      volumes[mount.target] = data->name;
  }
  return volumes;
}

// Whether the data may still be in use. An image may declare a target that the file has dropped.
bool StaysMounted(const model::ApplicationSpec& next, const std::string& service,
                  const std::string& target, const std::string& name, const model::Volume& record) {
  if (record.kind == model::DataKind::kAnonymousVolume) {
    const model::MountSpec* const mount = FindMount(next, service, target);
    return mount == nullptr || LocalDataOf(*mount) == model::DataKind::kAnonymousVolume;
  }
  const auto shows_it = [&](const model::MountSpec& mount) {
    return record.kind == model::DataKind::kHostPath
               ? mount.type == model::MountType::kBind &&
                     model::PathsOverlap(mount.source, record.path)
               : mount.source == name;
  };
  return absl::c_any_of(
      next.services, [&](const auto& one) { return absl::c_any_of(one.second->mounts, shows_it); });
}

// Returns the volume at `target`, unless the user may have brought the data there.
std::optional<model::DataMount> EmptySuccessorAt(const ResolvedDeployment& resolved,
                                                 const std::string& service,
                                                 const std::string& target) {
  const compose::Package& package = resolved.request.package;
  const model::ApplicationSpec& next = package.application;
  const auto data = VolumeBehind(next, service, *FindMount(next, service, target));
  if (!data || data->external || data->ephemeral || data->kind == model::DataKind::kHostPath)
    return std::nullopt;
  const auto definition = next.volumes.find(data->name);
  if (definition != next.volumes.end() && !definition->second.driver_opts.empty())
    return std::nullopt;
  const auto has_local_files = [&](const compose::Mount& mount) {
    return mount.service == service && mount.target == target && !mount.is_empty;
  };
  if (absl::c_any_of(package.mounts, has_local_files)) return std::nullopt;
  // A volume that only changes its target was not prepared for this one.
  const bool changes_target =
      absl::c_any_of(resolved.current->application.services.at(service)->mounts,
                     [&](const model::MountSpec& mount) { return mount.source == data->name; });
  return changes_target || !ValidRecordOf(resolved.view, data->name) ? data : std::nullopt;
}

absl::Status CheckSuccessor(const ResolvedDeployment& resolved, const std::string& service,
                            const std::string& target, const std::string& former) {
  const DeployRequest& request = resolved.request;
  // Such a deployment only precedes a removal of volumes, as for `--renew-anon-volumes`.
  if (!request.start && !request.create) return absl::OkStatus();
  const auto successor = EmptySuccessorAt(resolved, service, target);
  if (!successor || absl::c_linear_search(request.new_volumes, successor->name))
    return absl::OkStatus();
  const bool exists = ValidRecordOf(resolved.view, successor->name).has_value();
  const std::string& app = request.package.application.name.str();
  return Refused(absl::FailedPreconditionError(absl::StrCat(
      service, " has its data at ", target, " in the anonymous volume ", former, ", which ",
      successor->name, " would hide. To keep that data, run `kvctl stop -p ", app, " ", service,
      "`, ", exists ? "" : absl::StrCat("`kvctl volume create ", service, ":", target, "`, "),
      "and as root `kvctl volume cp --archive ", former,
      ":. DIR` and `kvctl volume cp --archive DIR/. ", successor->name, ":.`. ",
      exists ? "Then, or to" : "To", " start without it, run `kvctl up -p ", app, " --new-volume ",
      successor->name, "` once")));
}

std::set<std::string> TargetsOf(const model::ApplicationSpec& application,
                                const std::string& volume) {
  std::set<std::string> targets;
  for (const auto& [name, service] : application.services) {
    for (const model::MountSpec& mount : service->mounts) {
      if (mount.source == volume) targets.insert(mount.target);
    }
  }
  return targets;
}

}  // namespace

std::vector<std::string> VolumesThatMayStartEmpty(const ResolvedDeployment& resolved) {
  std::vector<std::string> volumes = resolved.request.new_volumes;
  if (resolved.current == nullptr) return volumes;
  std::erase_if(volumes, [&](const std::string& name) {
    const auto record = ValidRecordOf(resolved.view, name);
    const std::set<std::string> former = TargetsOf(resolved.current->application, name);
    return record && resolved.view.IsLive(record->host) && !former.empty() &&
           former != TargetsOf(resolved.request.package.application, name);
  });
  return volumes;
}

absl::Status CheckLeftVolumes(const Context& context, const ResolvedDeployment& resolved) {
  if (resolved.current == nullptr) return absl::OkStatus();
  const model::ApplicationSpec& next = resolved.request.package.application;
  const model::ApplicationSpec& deployed = resolved.current->application;
  std::set<std::string> reported;
  for (const auto& [service, before] : deployed.services) {
    const auto now = next.services.find(service);
    if (now == next.services.end() || now->second->mounts == before->mounts) continue;
    for (const auto& [target, name] : VolumesInUse(resolved.view, deployed, service)) {
      const model::Volume& record = resolved.view.resources().volumes().at(name);
      if (StaysMounted(next, service, target, name, record)) continue;
      if (record.kind == model::DataKind::kAnonymousVolume) {
        if (before->ephemeral || now->second->ephemeral) continue;
        if (absl::Status safe = CheckSuccessor(resolved, service, target, name); !safe.ok())
          return safe;
      }
      if (!reported.insert(name).second) continue;
      context.Report(
          DataNotice{DataNotice::Kind::kUnmounted, absl::StrCat(service, ":", target), name});
    }
  }
  return absl::OkStatus();
}

}  // namespace keelson::control
