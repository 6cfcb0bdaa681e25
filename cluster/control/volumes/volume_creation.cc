#include "cluster/control/volumes/volume_creation.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/data/project_data.h"
#include "cluster/control/deploy/forecast.h"
#include "cluster/model/inventory.h"

namespace keelson::control {
namespace {

// Returns the volumes of a service by their names, and by "SERVICE:TARGET".
std::map<std::string, model::DataMount> NamesOfData(const model::ApplicationSpec& application,
                                                    const SlotId& slot, const std::string& wanted) {
  const model::ServiceSpec& spec = *application.services.at(slot.service.name);
  const std::string prefix = slot.service.name + ":";
  std::map<std::string, model::DataMount> names;
  for (const model::MountSpec& mount : spec.mounts) {
    const model::ServiceSpec alone{.mounts = {mount}, .ephemeral = spec.ephemeral};
    for (const model::DataMount& data : model::DataOf(slot, alone, application.volumes)) {
      if (!data.external) names[data.name] = names[prefix + mount.target] = data;
    }
  }
  if (wanted.starts_with(prefix + "/")) {
    const std::string target(model::WithoutTrailingSlash(wanted.substr(prefix.size())));
    if (const auto data = model::ImageVolumeOf(slot, spec, target)) names[wanted] = *data;
  }
  return names;
}

absl::StatusOr<api::VolumeCreation> FindVolumeToCreate(const CreateVolumeRequest& request) {
  const model::ApplicationSpec& application = request.package.application;
  std::set<std::string> known;
  for (const auto& [name, spec] : application.services) {
    const SlotId slot{{application.name, name},
                      IsGlobal(*spec) ? SlotId::kGlobal : request.slot.value_or(1)};
    for (const auto& [word, mount] : NamesOfData(application, slot, request.volume)) {
      known.insert(mount.name);
      if (word != request.volume) continue;
      const auto named = application.volumes.find(mount.name);
      return api::VolumeCreation{
          slot, mount, named != application.volumes.end() ? named->second : model::VolumeSpec()};
    }
  }
  return Refused(absl::NotFoundError(absl::StrCat(
      application.name.str(), " has no volume ", request.volume, " that Keelson creates; it has ",
      known.empty() ? "none" : absl::StrJoin(known, ", "),
      ". Name a VOLUME of an image as SERVICE:TARGET")));
}

absl::StatusOr<api::HostAddress> ChooseVolumeHost(const Context& context,
                                                  const model::ClusterView& view,
                                                  const CreateVolumeRequest& request,
                                                  const SlotId& slot) {
  std::optional<std::string> name = request.host;
  const model::ClusterView after =
      ForecastDeployment(view, slot.app(), request.package.application, context.now());
  for (const auto* const entry : after.TasksOf(slot.app())) {
    const std::optional<model::Allocation>& allocation = entry->second.allocation;
    if (!name && !slot.is_global() && allocation && allocation->slot == slot)
      name = allocation->host;
  }
  for (const api::HostAddress& host : LiveAgents(view)) {
    if (host.name == name) return host;
  }
  return Refused(absl::FailedPreconditionError(
      name ? absl::StrCat(*name, " is not a live host; `kvctl node ls` lists the hosts")
           : absl::StrCat("no single host would run ", slot.ToString(),
                          "; choose one with --host")));
}

absl::Status CheckNoCopy(const model::ClusterView& view, const model::DataMount& mount,
                         const std::optional<std::string>& host) {
  for (const model::VolumeCopy& copy : model::VolumesIn(view)) {
    if (copy.name != mount.name) continue;
    // A host reports a path only once a record names it, so it cannot keep a spare one.
    const bool may_be_spare = host && mount.kind != model::DataKind::kHostPath;
    if (host != copy.host && (may_be_spare || copy.state == model::VolumeCopy::State::kOutdated))
      continue;
    return Refused(absl::AlreadyExistsError(absl::StrCat(
        copy.host, " has, or has had, a copy of ", mount.name, "; remove it with `kvctl volume rm`",
        host ? "" : ", or create a second copy with --host")));
  }
  return absl::OkStatus();
}

}  // namespace

Future<CreatedVolume> CreateVolume(const Context& context, CreateVolumeRequest request) {
  if (!context.agents.ok()) co_return context.agents.status();
  compose::Package& package = request.package;
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, package.application.name));
  ChooseDataVolumes(view, &package);
  auto volume = FindVolumeToCreate(request);
  if (!volume.ok()) co_return volume.status();
  if (absl::Status free = CheckNoCopy(view, volume->mount, request.host); !free.ok())
    co_return free;
  const auto host = ChooseVolumeHost(context, view, request, volume->slot);
  if (!host.ok()) co_return host.status();
  if (absl::Status free = CheckNoCopy(view, volume->mount, host->name); !free.ok()) co_return free;
  CreatedVolume created{volume->mount.name, host->name};
  if (const auto record = ValidRecordOf(view, created.name)) created.valid_on = record->host;
  volume->is_spare = created.valid_on.has_value();
  KEELSON_AWAIT_OK(context.data->CreateVolume(*host, *volume));
  co_return created;
}

}  // namespace keelson::control
