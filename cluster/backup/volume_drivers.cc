#include "cluster/backup/volume_drivers.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/model/volume.h"

namespace keelson::backup {
namespace {

std::string ParameterPrefixOf(const std::string& volume) { return volume + " driver_opts "; }

bool IsLocal(const model::VolumeSpec& spec) {
  return spec.driver.empty() || spec.driver == "local";
}

std::optional<std::string> BoundDirectoryOf(model::StringMap options) {
  const std::set<std::string> flags = absl::StrSplit(options["o"], ',');
  if (!options["device"].starts_with('/') || !(flags.contains("bind") || flags.contains("rbind")))
    return std::nullopt;
  return std::string(model::WithoutTrailingSlash(options["device"]));
}

}  // namespace

std::optional<std::string> OtherDataIn(const model::ApplicationSpec& application,
                                       const std::string& volume, const std::string& directory) {
  for (const auto& [name, spec] : application.volumes) {
    const auto other = BoundDirectoryOf(spec.driver_opts);
    if (name != volume && other && model::PathsOverlap(*other, directory)) return name;
  }
  for (const auto& [name, service] : application.services) {
    for (const model::MountSpec& mount : service->mounts) {
      if (LocalDataOf(mount) == model::DataKind::kHostPath &&
          model::PathsOverlap(mount.source, directory))
        return mount.source;
    }
  }
  return std::nullopt;
}

bool IsInMemory(const model::ApplicationSpec& application, const std::string& volume) {
  const auto spec = application.volumes.find(volume);
  if (spec == application.volumes.end() || !IsLocal(spec->second)) return false;
  const auto type = spec->second.driver_opts.find("type");
  return type != spec->second.driver_opts.end() && type->second == "tmpfs";
}

std::optional<std::string> DriverObstacleOf(const model::ApplicationSpec& application,
                                            const std::string& volume) {
  const auto found = application.volumes.find(volume);
  if (found == application.volumes.end()) return std::nullopt;
  const model::VolumeSpec& spec = found->second;
  if (IsLocal(spec) && spec.driver_opts.empty()) return std::nullopt;
  const auto directory = BoundDirectoryOf(spec.driver_opts);
  if (!IsLocal(spec) || !directory || model::IsSystemPath(*directory))
    return "it has a driver or driver_opts; restore it into a project without them, or with restic";
  const auto other = OtherDataIn(application, volume, *directory);
  if (!other) return std::nullopt;
  return absl::StrCat("its directory overlaps with ", *other, "; restore it with restic");
}

void AddDriverOptions(const model::ApplicationSpec& application, model::Move* move) {
  for (const auto& [name, spec] : application.volumes) {
    if (!move->volumes.contains(name)) continue;
    for (const auto& [key, value] : spec.driver_opts)
      move->parameters[ParameterPrefixOf(name) + key] = value;
  }
}

model::StringMap DriverOptionsIn(const model::Move& move, const std::string& volume) {
  const std::string prefix = ParameterPrefixOf(volume);
  model::StringMap options;
  for (const auto& [key, value] : move.parameters) {
    if (key.starts_with(prefix)) options[key.substr(prefix.size())] = value;
  }
  return options;
}

std::optional<std::string> BoundDirectoryIn(const model::Move& move, const std::string& volume) {
  return BoundDirectoryOf(DriverOptionsIn(move, volume));
}

}  // namespace keelson::backup
