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
  bool create_host_path = false;
  std::string selinux = {};  // "z" or "Z": the engine relabels the path.
  Origin origin = {};
  friend bool operator==(const BindOptions&, const BindOptions&) = default;
};

struct VolumeOptions {
  bool nocopy = false;
  std::string subpath = {};  // Only this directory of the volume is mounted.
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
  kHostPath,  // A bind mount that the container can write, and that is no system path.
};
std::span<const std::string_view> NamesOf(DataKind);

// Returns nothing for a mount that holds no local data.
std::optional<DataKind> LocalDataOf(const MountSpec& mount);

// Whether the path is a socket, a device or a part of the operating system. Every host has its own,
// and a service expects that.
bool IsSystemPath(std::string_view path);
bool IsSocketPath(std::string_view path);

std::string_view WithoutTrailingSlash(std::string_view path);
bool IsAtOrBelow(std::string_view path, std::string_view directory);

}  // namespace keelson::model
