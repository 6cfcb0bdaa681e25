#include "cluster/model/volume.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "cluster/model/codec.h"
#include "cluster/model/digest.h"

namespace keelson::model {
namespace {

DataMount AnonymousVolumeOf(const SlotId& slot, const ServiceSpec& spec, const MountSpec& mount) {
  return {.name = AnonymousVolumeName(slot, mount),
          .kind = DataKind::kAnonymousVolume,
          .path = mount.target,
          .ephemeral = spec.ephemeral};
}

std::optional<DataMount> NamedVolumeOf(const std::string& name, const VolumeSpecs& volumes) {
  const auto found = volumes.find(name);
  if (found == volumes.end()) return DataMount{.name = name};
  const VolumeSpec& volume = found->second;
  if (IsSharedStorage(volume)) return std::nullopt;
  return DataMount{
      .name = name, .external = volume.external, .ephemeral = volume.ephemeral && !volume.external};
}

std::optional<DataMount> DataMountOf(const SlotId& slot, const ServiceSpec& spec,
                                     const MountSpec& mount, const VolumeSpecs& volumes) {
  const std::optional<DataKind> kind = LocalDataOf(mount);
  if (!kind) return std::nullopt;
  switch (*kind) {
    case DataKind::kNamedVolume:
      return NamedVolumeOf(mount.source, volumes);
    case DataKind::kAnonymousVolume:
      return AnonymousVolumeOf(slot, spec, mount);
    case DataKind::kProjectDirectory:
      return DataMount{.name = mount.source, .kind = *kind};
    case DataKind::kHostPath:
      break;
  }
  if (spec.ephemeral) return std::nullopt;
  // Each host has its own /srv/data, so the path alone does not name the data.
  const std::string path(WithoutTrailingSlash(mount.source));
  return DataMount{.name = absl::StrCat(slot.ToString(), ":", path), .kind = *kind, .path = path};
}

// Whether the mount writes to data that containers of other services can mount as well.
bool WritesSharableData(const MountSpec& mount) {
  return !mount.read_only && !mount.source.empty() && LocalDataOf(mount);
}

}  // namespace

bool Volume::IsNewerThan(const Volume& other) const {
  if (generation != other.generation) return generation > other.generation;
  return removed && !other.removed;
}

void Describe(Fields<Volume>& field) {
  field("host", &Volume::host, kRequired);
  field("owner", &Volume::owner, kRequired);
  field("kind", &Volume::kind, kAlways);
  field("path", &Volume::path);
  field("generation", &Volume::generation, kRequired);
  field("adopted", &Volume::adopted);
  field("removed", &Volume::removed);
  field("proposed", &Volume::proposed);
  field("copied", &Volume::copied);
  field("mirror", &Volume::mirror);
  field("hostnames", &Volume::hostnames);
}

std::string ToJson(const Volume& volume) { return EncodeText(volume); }

absl::StatusOr<Volume> ReadVolume(std::string_view json) {
  return DecodeText<Volume>(json, KeepOrigin::kIfUnknown);
}

std::vector<DataMount> DataOf(const SlotId& slot, const ServiceSpec& spec,
                              const VolumeSpecs& volumes) {
  std::vector<DataMount> data;
  for (const MountSpec& mount : spec.mounts) {
    auto one = DataMountOf(slot, spec, mount, volumes);
    if (!one) continue;
    const auto is_same = [&one](const DataMount& other) { return other.name == one->name; };
    if (std::none_of(data.begin(), data.end(), is_same)) data.push_back(*std::move(one));
  }
  return data;
}

std::optional<DataMount> ImageVolumeOf(const SlotId& slot, const ServiceSpec& spec,
                                       const std::string& target) {
  for (const MountSpec& mount : spec.mounts) {
    if (WithoutTrailingSlash(mount.target) == WithoutTrailingSlash(target)) return std::nullopt;
  }
  return AnonymousVolumeOf(slot, spec, {.target = target});
}

std::string AnonymousVolumeName(const SlotId& slot, std::string_view target) {
  std::string name =
      absl::StrCat(slot.app().str(), "_", slot.service.name, "_", slot.number, ToAbsl(target));
  for (char& c : name) c = absl::ascii_isalnum(static_cast<unsigned char>(c)) ? c : '_';
  return name;
}

std::string DistinctVolumeName(const SlotId& slot, std::string_view target) {
  constexpr size_t kHashBytes = 4;
  // No usual name has a hyphen.
  return absl::StrCat(AnonymousVolumeName(slot, target), "-", HexDigest(target, kHashBytes));
}

std::string AnonymousVolumeName(const SlotId& slot, const MountSpec& mount) {
  return mount.volume.distinct ? DistinctVolumeName(slot, mount.target)
                               : AnonymousVolumeName(slot, mount.target);
}

bool IsSharedStorage(const VolumeSpec& volume) {
  constexpr std::string_view kTypes[] = {"nfs", "nfs4", "cifs", "smb3", "ceph"};
  const auto type = volume.driver_opts.find("type");
  return type != volume.driver_opts.end() &&
         std::find(std::begin(kTypes), std::end(kTypes), type->second) != std::end(kTypes);
}

bool WriteToSameData(const ServiceSpec& one, const ServiceSpec& other) {
  for (const MountSpec& a : one.mounts) {
    for (const MountSpec& b : other.mounts) {
      if (!WritesSharableData(a) || !WritesSharableData(b) || a.type != b.type) continue;
      if (a.type == MountType::kBind ? PathsOverlap(a.source, b.source) : a.source == b.source)
        return true;
    }
  }
  return false;
}

bool PathsOverlap(std::string_view a, std::string_view b) {
  return IsAtOrBelow(a, b) || IsAtOrBelow(b, a);
}

}  // namespace keelson::model
