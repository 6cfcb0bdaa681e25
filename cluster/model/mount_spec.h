// What a container mounts, and the one definition of which mounts are local data.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cluster/model/origin.h"

namespace keelson::model {

enum class MountType {
  kVolume,  // A volume of the engine. `source` is its real name, or empty if it is anonymous.
  kBind,    // A path of the host.
  kTmpfs,
  kFile,  // A shipped file, config or secret. `source` is its SHA-256, or its name if it is sealed.
  kTree,  // A shipped read-only directory. `source` is the SHA-256 of its manifest.
  kData,  // A writable directory of the project, filled once from the manifest `tree`.
};
std::span<const std::string_view> NamesOf(MountType);

struct BindOptions {
  std::string propagation = {};
  Origin origin = {};
  friend bool operator==(const BindOptions&, const BindOptions&) = default;
};

struct VolumeOptions {
  bool nocopy = false;
  Origin origin = {};
  friend bool operator==(const VolumeOptions&, const VolumeOptions&) = default;
};

struct MountSpec {
  MountType type = MountType::kVolume;
  std::string source = {};
  std::string target = {};
  bool read_only = false;
  BindOptions bind = {};
  VolumeOptions volume = {};
  std::string options = {};  // Of a tmpfs: "size=64m,noexec".
  std::string tree = {};
  // Of a shipped file.
  std::optional<int64_t> mode = {};
  int64_t uid = 0;
  int64_t gid = 0;
  bool secret = false;
  bool sealed = false;  // The store holds it encrypted.
  Origin origin = {};
  friend bool operator==(const MountSpec&, const MountSpec&) = default;
};
void Describe(Fields<MountSpec>& field);

// The kinds of data that a container keeps on its host.
enum class DataKind {
  kNamedVolume,
  kAnonymousVolume,
  kProjectDirectory,
  kHostPath,  // A bind mount that the container can write.
};
std::span<const std::string_view> NamesOf(DataKind);

// Returns nothing for a mount that holds no local data.
std::optional<DataKind> LocalDataOf(const MountSpec& mount);

// Whether the mount is local data that the cluster knows by the name `source`. The scheduler places
// a service on the host that has such data.
bool IsNamedData(const MountSpec& mount);

}  // namespace keelson::model
