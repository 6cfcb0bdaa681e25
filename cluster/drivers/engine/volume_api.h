// Operations on the engine's volumes.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/docker.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

struct Volume {
  std::string name = {};
  Labels labels = {};
  std::string path = {};  // of its files on the host
  std::string driver = {};
  std::map<std::string, std::string> driver_options = {};

  // The directory of the host that the local driver binds to `path` while the volume is in use.
  std::optional<std::string> BoundDirectory() const;
};

// A volume or a bind mount of an existing container, including the volumes of its image.
struct ActualMount {
  std::string target = {};
  std::string path = {};  // on the host
  std::optional<std::string> volume = {};
  bool writable = false;
};

struct ContainerMounts {
  std::string id = {};
  std::string name = {};
  Labels labels = {};
  bool has_exited = false;
  std::vector<ActualMount> mounts = {};
};

struct VolumeOptions {
  std::string name = {};
  std::optional<std::string> driver = {};
  std::map<std::string, std::string> driver_options = {};
  Labels labels = {};
};

Operation<std::vector<Volume>> ListVolumes();
Operation<Volume> InspectVolume(const std::string& name);
// Succeeds without a change if the volume exists.
Operation<client::Done> CreateVolume(const VolumeOptions& volume);
// Deletes the volume with its data. Fails while a container uses it.
Operation<client::Done> RemoveVolume(const std::string& name);

Operation<std::vector<ActualMount>> ListMounts(const std::string& container);
// Of all containers, including those that are not the cluster's.
Operation<std::vector<ContainerMounts>> ListAllMounts();

// Creates an image without files or a name, for a helper container on a host that has no image.
absl::Status ImportEmptyImage(const Docker& docker);

}  // namespace keelson::engine
