// What a container mounts, and the one definition of which mounts are local data.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cluster/model/origin.h"

namespace keelson::model {

// The name in HostInfo::features of an agent that knows MountType::kImage.
inline constexpr char kImageMountsFeature[] = "image-mounts";

enum class MountType {
  kVolume,  // A volume of the engine. `source` is its real name, or empty if it is anonymous.
  kBind,    // A path of the host.
  kTmpfs,
  kFile,  // A shipped file, config or secret. `source` is its SHA-256, or its name if it is sealed.
  kTree,  // A shipped read-only directory. `source` is the SHA-256 of its manifest.
  // A directory or file of the project that is data. `source` is the name of its volume. Without
  // `content`, the directory is filled once from the manifest `tree` in the store.
  kData,
  kImage,  // The files of the image `source`. Release d3e5289 cannot read this type.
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
  // The usual name of this anonymous volume is that of another target; see DistinctVolumeName.
  bool distinct = false;
  Origin origin = {};
  friend bool operator==(const VolumeOptions&, const VolumeOptions&) = default;
};

struct ImageMountOptions {
  std::string subpath = {};                // Only this directory of the image is mounted.
  std::optional<std::string> pinned = {};  // As ServiceSpec::pinned.
  Origin origin = {};
  friend bool operator==(const ImageMountOptions&, const ImageMountOptions&) = default;
};

// The mode and the owner that a file or directory has beside the compose file.
struct FileOwner {
  int64_t mode = 0;
  int64_t uid = 0;
  int64_t gid = 0;
  friend bool operator==(const FileOwner&, const FileOwner&) = default;
};

// The files that `kvctl up` has sent to the agents for a kData mount (cluster/content).
struct DataContent {
  std::string subpath = {};  // The mounted part of the volume; empty for all of it.
  bool is_file = false;
  std::optional<std::string> manifest = {};  // Its SHA-256. Absent if there is nothing to deliver.
  // Set if release 8a4b631 ships this path as a read-only copy, whose source is in `tree`.
  std::optional<MountType> replaces = {};
  Origin origin = {};
  friend bool operator==(const DataContent&, const DataContent&) = default;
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
  std::optional<DataContent> content = {};
  // Of a shipped file or directory of the project. `owner` overrides `mode`, `uid` and `gid`, and
  // `owned_tree` is a manifest with modes and owners that overrides `source`.
  std::optional<FileOwner> owner = {};
  std::string owned_tree = {};
  std::string relabel = {};  // As BindOptions::selinux, for a path of the project.
  // Of a shipped file.
  std::optional<int64_t> mode = {};
  int64_t uid = 0;
  int64_t gid = 0;
  bool secret = false;
  bool sealed = false;  // The store holds it encrypted.
  ImageMountOptions image = {};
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
