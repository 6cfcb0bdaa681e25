#include "cluster/recovery/app_plan.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/backup/volume_drivers.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/model/keys.h"

namespace keelson::recovery {
namespace {

constexpr char kLostSuffix[] = "@lost-cluster";  // No name of a host has an @.

}  // namespace

const Source* ChooseRelease(const model::ClusterView& saved, const model::AppId& app,
                            const std::vector<Source>& sources, const VolumeSources& volumes) {
  const model::AppView& records = saved.apps().at(app);
  const model::VolumeBackup* newest = nullptr;
  for (const auto& [name, volume] : CoverageOf(saved, app).volumes) {
    const auto found = volumes.find(name);
    if (found != volumes.end() && (newest == nullptr || found->second.backup.time > newest->time)) {
      newest = &found->second.backup;
    }
  }
  if (newest != nullptr) {
    // A release has the time of its user's machine, and a backup that of the scheduler leader.
    constexpr model::Millis kClockSkew = 60'000;
    for (const model::Millis at : {newest->time + 1000, newest->time + kClockSkew}) {
      if (const Source* source = FindRelease(sources, {app, newest->release, at})) return source;
    }
  }
  const model::Release* const settled = SettledRelease(records);
  return settled != nullptr ? FindRelease(sources, {app, settled->number, settled->at}) : nullptr;
}

VolumePlan PlanVolumes(model::ClusterView saved, const model::ApplicationSpec& application,
                       const VolumeSources& volumes, const std::set<std::string>& new_volumes) {
  // Only a record reveals the VOLUME of an image, and the store's backup may be too old to have it.
  for (const auto& [name, source] : volumes) {
    if (saved.resources().volumes().contains(name)) continue;
    const std::string record = ToJson(source.backup.record);
    saved.Apply(model::VolumeKey(name), &record, saved.revision() + 1).IgnoreError();
  }
  VolumePlan plan;
  for (const auto& [name, volume] : CoverageOf(saved, application).volumes) {
    const auto spec = application.volumes.find(name);
    if (spec != application.volumes.end() && IsSharedStorage(spec->second)) continue;
    if (new_volumes.contains(name) || backup::IsInMemory(application, name) ||
        (volume.data.ephemeral && !volumes.contains(name))) {
      plan.empty.insert(name);
    } else if (volume.record && volume.record->owner.app() != application.name) {
      continue;  // Its owner restores it. Until then, its record holds this application back.
    } else if (volumes.contains(name)) {
      plan.restored[name] = volumes.at(name);
      plan.lost[name] = volumes.at(name).backup.record;
    } else if (!volume.mounts.begin()->second.empty()) {  // No service waits for a job's volume.
      plan.lacking.insert(name);
      const model::SlotId& slot = volume.mounts.begin()->first;
      if (!slot.is_global())
        plan.lost[name] = {"unknown", slot, volume.data.kind, volume.data.path, 1};
    }
  }
  return plan;
}

std::set<std::string> CaveatsOf(const model::ClusterView& saved,
                                const model::ApplicationSpec& application, const VolumePlan& plan) {
  std::set<std::string> caveats;
  std::set<std::string> restored_paths;
  for (const auto& [name, source] : plan.restored) {
    const model::Volume& record = source.backup.record;
    if (record.kind == model::DataKind::kHostPath) restored_paths.insert(record.path);
    const auto& records = saved.resources().volumes();
    if (records.contains(name) &&
        !model::CoveredVolume{.record = records.at(name), .newest = source.backup}.LastGood())
      caveats.insert(name +
                     " was replaced or started empty after that backup; its later data has none");
  }
  for (const auto& [name, service] : application.services) {
    for (const model::MountSpec& mount : service->mounts) {
      const auto holds = [&](const auto& path) { return model::IsAtOrBelow(mount.source, path); };
      if (mount.type != model::MountType::kBind || !mount.read_only ||
          model::IsSystemPath(mount.source) || absl::c_any_of(restored_paths, holds))
        continue;
      caveats.insert(absl::StrCat("the read-only host path ", mount.source, " has no backup; ",
                                  name, " needs a host that has it"));
    }
  }
  return caveats;
}

std::map<std::string, model::AppId> VolumesOfRemovedApplications(const model::ClusterView& view) {
  std::map<std::string, model::AppId> volumes;
  for (const auto& [name, record] : view.resources().volumes()) {
    const auto app = view.apps().find(record.owner.app());
    if (!record.removed && (app == view.apps().end() || !app->second.desired))
      volumes[name] = record.owner.app();
  }
  return volumes;
}

void RequireReadOnlyPaths(model::ApplicationSpec* application) {
  std::vector<std::string> written;
  for (const auto& [name, spec] : application->services) {
    for (const model::MountSpec& mount : spec->mounts) {
      if (LocalDataOf(mount) == model::DataKind::kHostPath) written.push_back(mount.source);
    }
  }
  for (auto& [name, shared] : application->services) {
    model::ServiceSpec spec = *shared;
    for (model::MountSpec& mount : spec.mounts) {
      const auto holds = [&](const auto& path) { return model::IsAtOrBelow(mount.source, path); };
      if (mount.type == model::MountType::kBind && !model::IsSystemPath(mount.source) &&
          absl::c_none_of(written, holds))
        mount.bind.create_host_path = false;
    }
    if (spec != *shared) shared = std::move(spec);
  }
}

model::Volume AsLost(const model::Volume& saved) {
  return {.host = IsLost(saved) ? saved.host : saved.host + kLostSuffix,
          .owner = saved.owner,
          .kind = saved.kind,
          .path = saved.kind == model::DataKind::kProjectDirectory ? "" : saved.path,
          .generation = saved.generation,
          .hostnames = saved.hostnames};
}

bool IsLost(const model::Volume& record) { return record.host.ends_with(kLostSuffix); }

}  // namespace keelson::recovery
