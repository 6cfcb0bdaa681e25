#include "cluster/agent/volumes/volume_disk.h"

#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/drivers/engine/system_api.h"

namespace keelson::agent {
namespace {

namespace fs = std::filesystem;

absl::Status StatusOfPath(const std::string& path, const std::error_code& error) {
  if (!error) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(path, ": ", error.message()));
}

absl::Status RemoveWholePath(const std::string& path) {
  std::error_code error;
  fs::remove_all(path, error);
  return StatusOfPath(path, error);
}

// The name becomes a part of a path or of a URL.
absl::Status CheckVolumeName(const std::string& name, const model::Volume& record) {
  const bool valid =
      record.kind == model::DataKind::kHostPath
          ? record.path.starts_with('/') && !model::IsSystemPath(record.path)
          : absl::ascii_isalnum(name[0]) && name.find_first_of("/?#%") == std::string::npos;
  return valid ? absl::OkStatus() : absl::InvalidArgumentError(name + " is not a volume");
}

// A new file system has an empty lost+found.
absl::StatusOr<std::vector<fs::path>> EntriesWithData(const std::string& path) {
  std::error_code error;
  std::vector<fs::path> entries;
  const fs::file_status kind = fs::status(path, error);
  if (kind.type() == fs::file_type::not_found) return entries;
  if (!fs::is_directory(kind)) {
    if (fs::file_size(path, error) != 0) entries.emplace_back(path);
    return entries;
  }
  for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error)) {
    if (at->path().filename() != "lost+found" || !fs::is_empty(at->path(), error))
      entries.push_back(at->path());
  }
  if (error) return StatusOfPath(path, error);
  return entries;
}

std::string ResolvedPath(const std::string& path) {
  std::error_code error;
  const fs::path resolved = fs::weakly_canonical(path, error);
  return error ? path : resolved.string();
}

}  // namespace

std::optional<std::string> VolumeDisk::PlainPathOf(const std::string& name,
                                                   const model::Volume& record) const {
  if (record.kind == model::DataKind::kHostPath) return record.path;
  if (record.kind == model::DataKind::kProjectDirectory) return directory_ + "/data/" + name;
  return std::nullopt;
}

absl::StatusOr<VolumeDisk::Location> VolumeDisk::Find(const std::string& name,
                                                      const model::Volume& record) const {
  KEELSON_TRY(CheckVolumeName(name, record));
  if (const auto path = PlainPathOf(name, record)) {
    std::error_code error;
    if (!fs::exists(*path, error)) return absl::NotFoundError("the host has no " + *path);
    return Location{ResolvedPath(*path),
                    record.kind == model::DataKind::kHostPath || fs::is_symlink(*path, error)};
  }
  KEELSON_TRY_VALUE(volume, docker_.Run(engine::InspectVolume(name)));
  if (const auto bound = volume.BoundDirectory())
    return Location{ResolvedPath(*bound), true, volume};
  const auto type = volume.driver_options.find("type");
  // The directory of a tmpfs is empty while no container runs, as the volume is.
  if (volume.driver == "local" && (type == volume.driver_options.end() || type->second == "tmpfs"))
    return Location{ResolvedPath(volume.path), false, volume};
  return absl::FailedPreconditionError(
      absl::StrCat(name, " is a device or belongs to a volume plugin, so the agent cannot reach ",
                   "its files; copy them with `kvctl volume cp`"));
}

absl::StatusOr<std::string> VolumeDisk::CheckVacant(const std::string& name,
                                                    const model::Volume& record,
                                                    const engine::Volume& like) const {
  const auto found = Find(name, record);
  if (!found.ok() && !absl::IsNotFound(found.status())) return found.status();
  if (found.ok() && record.kind != model::DataKind::kHostPath) {
    return absl::AlreadyExistsError(absl::StrCat("the host has another copy of ", name,
                                                 "; remove it with `kvctl volume rm ", name,
                                                 " --host ", record.host, "`"));
  }
  std::optional<std::string> path = PlainPathOf(name, record);
  if (!path) path = like.BoundDirectory();
  if (!path) {
    KEELSON_TRY_VALUE(system, docker_.Run(engine::InspectSystem()));
    return system.directory + "/volumes";
  }
  KEELSON_TRY_VALUE(entries, EntriesWithData(*path));
  if (!entries.empty())
    return absl::AlreadyExistsError(*path + " is not empty; move its files away first");
  KEELSON_TRY(CheckIdle(name, record));
  return *path;
}

absl::StatusOr<std::string> VolumeDisk::Create(const std::string& name, const model::Volume& record,
                                               const engine::Volume& like) const {
  KEELSON_TRY(CheckVolumeName(name, record));
  std::optional<std::string> path = PlainPathOf(name, record);
  if (!path) {
    const auto created =
        docker_.Run(engine::CreateVolume({name, std::nullopt, like.driver_options, like.labels}));
    KEELSON_TRY_VALUE(found, created.ok() ? Find(name, record) : created.status());
    path = found.path;
  }
  std::error_code error;
  fs::create_directories(fs::path(*path).parent_path(), error);
  if (error) return StatusOfPath(*path, error);
  return ResolvedPath(*path);
}

absl::Status VolumeDisk::CheckInside(const std::string& name, const model::Volume& record,
                                     const std::vector<std::string>& trees) const {
  const auto found = Find(name, record);
  if (!found.ok() && !absl::IsNotFound(found.status())) return found.status();
  const auto contains = [&found](const std::string& tree) {
    return model::IsAtOrBelow(found->path, tree);
  };
  if (found.ok() && absl::c_any_of(trees, contains)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("a symbolic link in ", record.path, " leads out of the paths that move; ",
                   "let the service mount the target of the link instead"));
}

absl::Status VolumeDisk::CheckIdle(const std::string& name, const model::Volume& record) const {
  const auto found = Find(name, record);
  if (absl::IsNotFound(found.status())) return absl::OkStatus();
  KEELSON_TRY_VALUE(containers, found.ok() ? docker_.Run(engine::ListAllMounts()) : found.status());
  const auto writes = [&](const engine::ActualMount& mount) {
    if (!mount.writable || mount.volume) return mount.writable && mount.volume == name;
    // Tools mount the whole directory of the engine, without writing to its volumes.
    const std::string path = ResolvedPath(mount.path);
    return model::IsAtOrBelow(path, found->path) ||
           (found->is_users && !model::IsSystemPath(path) && model::IsAtOrBelow(found->path, path));
  };
  for (const engine::ContainerMounts& container : containers) {
    if (container.has_exited || absl::c_none_of(container.mounts, writes)) continue;
    return absl::UnavailableError(absl::StrCat("the container ", container.name, " can write to ",
                                               name, "; stop or remove it"));
  }
  return absl::OkStatus();
}

absl::Status VolumeDisk::Remove(const std::string& name, const model::Volume& record) const {
  KEELSON_TRY(CheckVolumeName(name, record));
  if (record.kind == model::DataKind::kHostPath) return absl::OkStatus();
  if (const auto path = PlainPathOf(name, record)) {
    const absl::Status removed = RemoveWholePath(*path);
    return removed.ok() ? RemoveWholePath(DeliveriesOf(name)) : removed;
  }
  const absl::Status removed = docker_.Run(engine::RemoveVolume(name)).status();
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

absl::Status VolumeDisk::RemoveIncomplete(const std::string& name,
                                          const model::Volume& record) const {
  const auto found = Find(name, record);
  if (!found.ok() && !absl::IsNotFound(found.status())) return found.status();
  if (found.ok() && found->is_users) {
    // Another service may have begun to use the path.
    KEELSON_TRY(CheckIdle(name, record));
    KEELSON_TRY_VALUE(entries, EntriesWithData(found->path));
    for (const fs::path& entry : entries) {
      KEELSON_TRY(RemoveWholePath(entry));
    }
  }
  return Remove(name, record);
}

}  // namespace keelson::agent
