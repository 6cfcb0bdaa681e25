#include "cluster/model/mount_spec.h"

#include <algorithm>
#include <iterator>

#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(MountType) {
  static constexpr std::string_view kNames[] = {"volume", "bind", "tmpfs", "file",
                                                "tree",   "data", "image"};
  return kNames;
}

std::span<const std::string_view> NamesOf(DataKind) {
  static constexpr std::string_view kNames[] = {"named", "anonymous", "directory", "host-path"};
  return kNames;
}

void Describe(Fields<BindOptions>& field) {
  field("propagation", &BindOptions::propagation);
  field("create_host_path", &BindOptions::create_host_path);
  field("selinux", &BindOptions::selinux);
}

void Describe(Fields<VolumeOptions>& field) {
  field("nocopy", &VolumeOptions::nocopy);
  field("subpath", &VolumeOptions::subpath);
  field("distinct", &VolumeOptions::distinct);
}

void Describe(Fields<ImageMountOptions>& field) {
  field("subpath", &ImageMountOptions::subpath);
  field("pinned", &ImageMountOptions::pinned);
}

void Describe(Fields<FileOwner>& field) {
  field("mode", &FileOwner::mode, kAlways);
  field("uid", &FileOwner::uid);
  field("gid", &FileOwner::gid);
}

void Describe(Fields<DataContent>& field) {
  field("subpath", &DataContent::subpath);
  field("is_file", &DataContent::is_file);
  field("manifest", &DataContent::manifest);
  field("replaces", &DataContent::replaces);
}

void Describe(Fields<MountSpec>& field) {
  field("type", &MountSpec::type, kAlways);
  field("source", &MountSpec::source);
  field("target", &MountSpec::target);
  field("read_only", &MountSpec::read_only);
  field("bind", &MountSpec::bind);
  field("volume", &MountSpec::volume);
  field("options", &MountSpec::options);
  field("tree", &MountSpec::tree);
  field("content", &MountSpec::content);
  field("owner", &MountSpec::owner);
  field("owned_tree", &MountSpec::owned_tree);
  field("relabel", &MountSpec::relabel);
  field("mode", &MountSpec::mode);
  field("uid", &MountSpec::uid);
  field("gid", &MountSpec::gid);
  field("secret", &MountSpec::secret);
  field("sealed", &MountSpec::sealed);
  field("image", &MountSpec::image, kLenient);
}

std::optional<DataKind> LocalDataOf(const MountSpec& mount) {
  if (mount.type == MountType::kVolume) {
    return mount.source.empty() ? DataKind::kAnonymousVolume : DataKind::kNamedVolume;
  }
  if (mount.type == MountType::kData) return DataKind::kProjectDirectory;
  if (mount.type != MountType::kBind || mount.read_only) return std::nullopt;
  return IsSystemPath(mount.source) ? std::nullopt : std::optional(DataKind::kHostPath);
}

bool IsSocketPath(std::string_view path) {
  return path.ends_with(".sock") || path.ends_with(".socket");
}

bool IsSystemPath(std::string_view path) {
  // Directories below these, such as /etc/letsencrypt, may hold data.
  constexpr std::string_view kExact[] = {"/",
                                         "/etc",
                                         "/etc/group",
                                         "/etc/hostname",
                                         "/etc/hosts",
                                         "/etc/passwd",
                                         "/etc/localtime",
                                         "/etc/machine-id",
                                         "/etc/os-release",
                                         "/etc/resolv.conf",
                                         "/etc/timezone",
                                         "/etc/ssl/certs",
                                         "/tmp",
                                         "/var/lib/docker"};
  constexpr std::string_view kTrees[] = {"/dev",
                                         "/lib/modules",
                                         "/proc",
                                         "/run",
                                         "/sys",
                                         "/tmp/.X11-unix",
                                         "/usr/share/zoneinfo",
                                         "/var/lib/docker/containers",
                                         "/var/log",
                                         "/var/run"};
  path = WithoutTrailingSlash(path);
  if (IsSocketPath(path)) return true;
  // Desktops mount removable disks there.
  if (IsAtOrBelow(path, "/run/media")) return false;
  return std::find(std::begin(kExact), std::end(kExact), path) != std::end(kExact) ||
         std::any_of(std::begin(kTrees), std::end(kTrees),
                     [path](std::string_view tree) { return IsAtOrBelow(path, tree); });
}

std::string_view WithoutTrailingSlash(std::string_view path) {
  while (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
  return path;
}

bool IsAtOrBelow(std::string_view path, std::string_view directory) {
  directory = WithoutTrailingSlash(directory);
  return path.starts_with(directory) &&
         (path.size() == directory.size() || directory == "/" || path[directory.size()] == '/');
}

}  // namespace keelson::model
