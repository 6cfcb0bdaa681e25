#include "cluster/model/mount_spec.h"

#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(MountType) {
  static constexpr std::string_view kNames[] = {"volume", "bind", "tmpfs", "file", "tree", "data"};
  return kNames;
}

std::span<const std::string_view> NamesOf(DataKind) {
  static constexpr std::string_view kNames[] = {"named", "anonymous", "directory", "host-path"};
  return kNames;
}

void Describe(Fields<BindOptions>& field) { field("propagation", &BindOptions::propagation); }
void Describe(Fields<VolumeOptions>& field) { field("nocopy", &VolumeOptions::nocopy); }

void Describe(Fields<MountSpec>& field) {
  field("type", &MountSpec::type, kAlways);
  field("source", &MountSpec::source);
  field("target", &MountSpec::target);
  field("read_only", &MountSpec::read_only);
  field("bind", &MountSpec::bind);
  field("volume", &MountSpec::volume);
  field("options", &MountSpec::options);
  field("tree", &MountSpec::tree);
  field("mode", &MountSpec::mode);
  field("uid", &MountSpec::uid);
  field("gid", &MountSpec::gid);
  field("secret", &MountSpec::secret);
  field("sealed", &MountSpec::sealed);
}

std::optional<DataKind> LocalDataOf(const MountSpec& mount) {
  if (mount.type == MountType::kVolume) {
    return mount.source.empty() ? DataKind::kAnonymousVolume : DataKind::kNamedVolume;
  }
  if (mount.type == MountType::kData) return DataKind::kProjectDirectory;
  if (mount.type == MountType::kBind && !mount.read_only) return DataKind::kHostPath;
  return std::nullopt;
}

bool IsNamedData(const MountSpec& mount) {
  const std::optional<DataKind> kind = LocalDataOf(mount);
  return kind == DataKind::kNamedVolume || kind == DataKind::kProjectDirectory;
}

}  // namespace keelson::model
