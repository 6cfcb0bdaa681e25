// Operations on the engine's volumes.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/engine/container.h"
#include "cluster/engine/operation.h"

namespace keelson::engine {

struct Volume {
  std::string name = {};
  Labels labels = {};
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

}  // namespace keelson::engine
