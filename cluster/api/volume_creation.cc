#include "cluster/api/volume_creation.h"

#include <filesystem>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/tool.h"
#include "cluster/drivers/engine/volume_api.h"
#include "cluster/model/codec.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;
using model::DataKind;

// Marks the copy of one of Compose's anonymous volumes, so that a second attempt may replace it.
constexpr char kCopyLabel[] = "keelson.copy-of";

absl::StatusOr<engine::ActualMount> FindSource(const engine::Docker& docker,
                                               const model::AppId& app,
                                               const v1::ComposeSource& source) {
  KEELSON_TRY_VALUE(container, docker.Run(engine::InspectContainer(source.container())));
  KEELSON_TRY_VALUE(mounts, docker.Run(engine::ListMounts(container.id)));
  for (const engine::ActualMount& mount : mounts) {
    if (mount.target == source.target() && container.Label(engine::kProjectLabel) == app.str())
      return mount;
  }
  return absl::NotFoundError(
      absl::StrCat(source.container(), " of ", app.str(), " does not mount ", source.target()));
}

absl::Status CopyVolume(const engine::Docker& docker, const engine::ActualMount& source,
                        engine::VolumeOptions volume) {
  if (!source.volume) return absl::InvalidArgumentError(source.target + " is not a volume");
  if (auto earlier = docker.Run(engine::InspectVolume(volume.name)); earlier.ok()) {
    if (earlier->labels[kCopyLabel] != *source.volume) {
      return absl::AlreadyExistsError(absl::StrCat("the host has an earlier volume ", volume.name,
                                                   "; remove it with `kvctl volume rm`"));
    }
    KEELSON_TRY(docker.Run(engine::RemoveVolume(volume.name)).status());
  }
  volume.labels[kCopyLabel] = *source.volume;
  KEELSON_TRY(docker.Run(engine::CreateVolume(volume)).status());
  const auto copy = docker.Run(engine::InspectVolume(volume.name));
  absl::Status status = copy.status();
  if (status.ok()) {
    status = engine::RunTool(
        {"cp", "--archive", "--reflink=auto", "--", source.path + "/.", copy->path}, {});
  }
  // A sync of the whole file system would stall a member of the store on the same disk.
  if (status.ok()) {
    status = engine::RunTool({"find", copy->path, "-type", "f,d", "-exec", "sync", "{}", "+"}, {});
  }
  if (!status.ok()) docker.Run(engine::RemoveVolume(volume.name)).IgnoreError();
  return status;
}

absl::Status CreateEngineVolume(const engine::Docker& docker, const model::AppId& app,
                                const v1::CreateVolumeRequest& request) {
  KEELSON_TRY_VALUE(spec, model::DecodeText<model::VolumeSpec>(request.spec()));
  engine::VolumeOptions volume{request.name(), std::nullopt, spec.driver_opts, spec.labels};
  if (!spec.driver.empty()) volume.driver = spec.driver;
  volume.labels[engine::kProjectLabel] = app.str();
  if (!request.has_source()) return docker.Run(engine::CreateVolume(volume)).status();
  const auto source = FindSource(docker, app, request.source());
  return source.ok() ? CopyVolume(docker, *source, std::move(volume)) : source.status();
}

// Returns the directory of which Compose's mount shows the subpath.
absl::StatusOr<std::string> DirectoryInPlace(const engine::Docker& docker, const model::AppId& app,
                                             const v1::ComposeSource& source) {
  KEELSON_TRY_VALUE(mount, FindSource(docker, app, source));
  const std::string suffix = source.subpath().empty() ? "" : "/" + source.subpath();
  if (!mount.volume && mount.path.ends_with(suffix) && mount.path.size() > suffix.size())
    return mount.path.substr(0, mount.path.size() - suffix.size());
  return absl::FailedPreconditionError(
      absl::StrCat(source.container(), " mounts ", mount.path, " at ", source.target(),
                   ", which is not the path in the compose file; name it by its absolute path"));
}

// Sets the path of a directory that is used in place.
absl::Status CreateData(const engine::Docker& docker, content::Store& store,
                        const model::SlotId& slot, const v1::CreateVolumeRequest& request,
                        model::DataMount* mount) {
  if (mount->kind == DataKind::kHostPath && mount->path.starts_with('/') &&
      mount->name == absl::StrCat(slot.ToString(), ":", mount->path)) {
    std::error_code error;
    if (!std::filesystem::exists(mount->path, error))
      std::filesystem::create_directories(mount->path, error);
    if (!error) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(mount->path, ": ", error.message()));
  }
  const bool is_directory = mount->kind == DataKind::kProjectDirectory;
  if (!content::IsVolumeName(mount->name) || mount->kind == DataKind::kHostPath ||
      (is_directory && !IsDirectoryOf(slot.app(), mount->name))) {
    return absl::InvalidArgumentError(mount->name + " is not the name of such a volume");
  }
  if (!is_directory) return CreateEngineVolume(docker, slot.app(), request);
  if (!request.has_source()) return store.Create(mount->name, std::nullopt);
  KEELSON_TRY_VALUE(path, DirectoryInPlace(docker, slot.app(), request.source()));
  mount->path = path;
  return store.Create(mount->name, path);
}

}  // namespace

bool IsDirectoryOf(const model::AppId& app, const std::string& volume) {
  return content::IsVolumeName(volume) && volume.starts_with(app.str() + "_");
}

absl::Status CreateVolumeHere(const engine::Docker& docker, const DataHandler& handler,
                              const model::SlotId& slot, const v1::CreateVolumeRequest& request) {
  const auto kind = model::Decode<DataKind>(JsonValue::Text(request.kind()));
  if (!kind.ok()) return absl::InvalidArgumentError("there is no such kind of volume");
  model::DataMount mount{.name = request.name(), .kind = *kind, .path = request.path()};
  if (handler.check_confinement) {
    // Only a volume of the engine has a spec, and an unreadable one is refused below.
    const auto spec = model::DecodeText<model::VolumeSpec>(request.spec());
    KEELSON_TRY(handler.check_confinement(slot.app(), mount, spec.value_or(model::VolumeSpec())));
  }
  KEELSON_TRY(CreateData(docker, *handler.store, slot, request, &mount));
  return request.is_spare() ? handler.report(mount.name) : handler.record(slot, mount);
}

absl::Status FindComposeMounts(const engine::Docker& docker,
                               const v1::ComposeMountsRequest& request,
                               v1::ComposeMountsResponse* response) {
  constexpr absl::Duration kStopTimeout = absl::Minutes(5);
  KEELSON_TRY_VALUE(containers, docker.Run(engine::ListContainers(
                                    absl::StrCat(engine::kProjectLabel, "=", request.project()))));
  for (engine::ContainerSummary& container : containers) {
    if (container.labels.contains(engine::kAllocationLabel)) continue;
    if (request.stop()) {
      const auto stopped = docker.Run(engine::StopContainer(container.id, kStopTimeout));
      if (!stopped.ok() && !absl::IsNotFound(stopped.status())) return stopped.status();
    }
    if (container.labels[engine::kOneOffLabel] == "True") continue;
    const auto mounts = docker.Run(engine::ListMounts(container.id));
    if (absl::IsNotFound(mounts.status())) continue;
    if (!mounts.ok()) return mounts.status();
    int64_t number = 0;
    if (!absl::SimpleAtoi(container.labels[engine::kNumberLabel], &number)) number = 1;
    for (const engine::ActualMount& mount : *mounts) {
      v1::ComposeMountsResponse::Mount* const out = response->add_mounts();
      out->set_container(container.name);
      out->set_service(container.labels[engine::kServiceLabel]);
      out->set_number(number);
      out->set_target(mount.target);
      out->set_is_volume(mount.volume.has_value());
      out->set_source(mount.volume.value_or(mount.path));
    }
  }
  return absl::OkStatus();
}

}  // namespace keelson::api
