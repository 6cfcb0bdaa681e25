#include "cluster/api/file_calls.h"

#include <filesystem>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/api/data_client.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/image_api.h"
#include "cluster/drivers/engine/volume_api.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

// Returns the path of the data directory with the volume name `name`, if there is one.
std::optional<std::string> DataDirectoryOf(const Volumes& volumes, const std::string& name) {
  std::error_code ignored;
  const bool plain = !name.empty() && name[0] != '.' && !absl::StrContains(name, "/");
  std::string path = absl::StrCat(volumes.data_directory, "/", name);
  if (!plain || !std::filesystem::exists(std::filesystem::symlink_status(path, ignored)))
    return std::nullopt;
  return path;
}

// Returns the path of the volume in a kept image of a mirror, which cluster/mirror has mounted.
std::optional<std::string> KeptDirectoryOf(const Volumes& volumes, const std::string& name) {
  if (!content::IsVolumeName(name)) return std::nullopt;
  const std::string root = std::filesystem::path(volumes.data_directory).replace_filename("kept");
  std::error_code ignored;
  for (std::filesystem::directory_iterator mirror(root, ignored), end; mirror != end;
       mirror.increment(ignored)) {
    std::string path = mirror->path() / name / "data";
    if (std::filesystem::exists(path, ignored)) return path;
  }
  return std::nullopt;
}

// The alias of a mirrored volume can outlast its mount.
bool HasNoFiles(const absl::StatusOr<engine::Volume>& volume) {
  if (!volume.ok()) return absl::IsNotFound(volume.status());
  const auto device = volume->driver_options.find("device");
  std::error_code ignored;
  return device != volume->driver_options.end() && device->second.starts_with('/') &&
         !std::filesystem::exists(device->second, ignored);
}

absl::StatusOr<std::string> CreateHelperFor(const Volumes& volumes, const std::string& volume) {
  using Type = engine::HelperMount::Type;
  const bool is_host_path = absl::StrContains(volume, "/") && volumes.data.find_host_path;
  auto directory =
      is_host_path ? volumes.data.find_host_path(volume) : DataDirectoryOf(volumes, volume);
  if (!directory && is_host_path) return absl::NotFoundError("the host has no copy of " + volume);
  if (!directory) {
    // The engine would create a missing volume.
    const auto known = volumes.docker.Run(engine::InspectVolume(volume));
    if (HasNoFiles(known)) directory = KeptDirectoryOf(volumes, volume);
    if (!directory && !known.ok()) return known.status();
  }
  // Any image will do, because the container never starts.
  const auto list = engine::ListImageIds(engine::ImageSet::kTopLevel);
  auto images = volumes.docker.Run(list);
  if (images.ok() && images->empty() && engine::ImportEmptyImage(volumes.docker).ok())
    images = volumes.docker.Run(list);
  if (!images.ok()) return images.status();
  if (images->empty()) {
    return absl::FailedPreconditionError(
        "the host has no image, and Docker can reach a volume only through a container");
  }
  return volumes.docker.Run(engine::CreateHelperContainer(
      images->front(), {directory ? Type::kBind : Type::kVolume, directory.value_or(volume),
                        absl::StrCat("/", kVolumeMountName)}));
}

// Calls `copy` with the container and the path at which the engine finds `place`. For a volume,
// that is a helper container that exists during the call.
absl::Status WithContainer(const Volumes& volumes, const v1::FilesPlace& place,
                           const std::function<absl::Status(const std::string& container,
                                                            const std::string& path)>& copy) {
  if (place.volume().empty()) return copy(place.container(), place.path());
  const auto helper = CreateHelperFor(volumes, place.volume());
  if (!helper.ok()) return helper.status();
  absl::Status copied = copy(*helper, absl::StrCat("/", kVolumeMountName, "/", place.path()));
  volumes.docker.Run(engine::RemoveTemporaryContainer(*helper)).IgnoreError();
  return copied;
}

// Returns the part of `path` below `directory`, and "" if `path` contains the whole directory.
std::optional<std::string> PartBelow(const std::string& directory, const std::string& path) {
  if (model::IsAtOrBelow(directory, path)) return "";
  if (!model::IsAtOrBelow(path, directory)) return std::nullopt;
  return path.substr(directory.size() + 1);
}

// A failure does not stop the download, which may be the backup of a full disk.
void NoteDownload(const Volumes& volumes, const v1::FilesPlace& place) {
  if (volumes.data.store == nullptr) return;
  const std::string path(model::WithoutTrailingSlash(
      std::filesystem::path("/" + place.path()).lexically_normal().string()));
  if (!place.volume().empty()) {
    if (DataDirectoryOf(volumes, place.volume()) && content::IsVolumeName(place.volume()))
      volumes.data.store->NoteFetch(place.volume(), path.substr(1)).IgnoreError();
    return;
  }
  const auto mounts = volumes.docker.Run(engine::ListMounts(place.container()));
  for (const engine::ActualMount& mount : mounts.value_or(std::vector<engine::ActualMount>())) {
    const auto source = PartBelow(volumes.data_directory, mount.path);
    const auto inner = PartBelow(mount.target, path);
    if (!source || !inner) continue;
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(content::Join(*source, *inner), absl::MaxSplits('/', 1));
    if (content::IsVolumeName(parts.first))
      volumes.data.store->NoteFetch(parts.first, parts.second).IgnoreError();
  }
}

}  // namespace

absl::Status SendFiles(const Volumes& volumes, const v1::FilesPlace& place,
                       grpc::ServerWriterInterface<v1::Bytes>& writer) {
  const auto write = [&writer](std::string_view part) {
    v1::Bytes bytes;
    bytes.set_data(std::string(part));
    return writer.Write(bytes);
  };
  NoteDownload(volumes, place);
  return WithContainer(volumes, place, [&](const std::string& container, const std::string& path) {
    return engine::DownloadArchive(volumes.docker, container, path, write);
  });
}

absl::Status ReceiveFiles(const Volumes& volumes, const v1::FilesPlace& place,
                          grpc::ServerReaderInterface<v1::PutFilesRequest>& reader) {
  const auto read = [&reader]() -> absl::StatusOr<std::string> {
    v1::PutFilesRequest message;
    while (reader.Read(&message)) {
      if (!message.data().empty()) return std::move(*message.mutable_data());
    }
    return "";
  };
  return WithContainer(volumes, place, [&](const std::string& container, const std::string& path) {
    return engine::UploadArchive(volumes.docker, container, path, read);
  });
}

}  // namespace keelson::api
