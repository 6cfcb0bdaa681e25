#include "cluster/mirror/contents.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"

namespace keelson::mirror {
namespace {

constexpr char kMarker[] = ".keelson";

// The sync also commits all earlier changes of directories, because ext4 has one journal.
absl::Status WriteMarker(agent::Disk& disk, const std::string& mount_point) {
  return disk.Write(absl::StrCat(mount_point, "/", kMarker), "", {});
}

std::string DescriptionPath(const std::string& mount_point, const std::string& volume) {
  return absl::StrCat(mount_point, "/", volume, "/volume.json");
}

absl::Status CheckVolumeName(const std::string& volume) {
  if (!volume.empty() && volume[0] != '.' && !absl::StrContains(volume, "/"))
    return absl::OkStatus();
  return absl::InvalidArgumentError(volume + " is not the name of a volume");
}

}  // namespace

void Describe(model::Fields<Content>& field) {
  field("kind", &Content::kind, model::kRequired);
  field("labels", &Content::labels);
}

std::string DataPath(const std::string& mount_point, const std::string& volume) {
  return absl::StrCat(mount_point, "/", volume, "/data");
}

absl::StatusOr<Contents> ReadContents(agent::Disk& disk, const std::string& mount_point) {
  if (!disk.Exists(absl::StrCat(mount_point, "/", kMarker))) {
    if (absl::Status written = WriteMarker(disk, mount_point); !written.ok()) return written;
  }
  const std::vector<std::string> names = disk.List(mount_point);
  if (!absl::c_linear_search(names, kMarker))
    return absl::UnknownError("can't list " + mount_point);
  Contents contents;
  for (const std::string& name : names) {
    if (!CheckVolumeName(name).ok()) continue;
    const auto text = disk.Read(DescriptionPath(mount_point, name));
    if (absl::IsNotFound(text.status())) continue;
    const auto content = text.ok() ? model::DecodeText<Content>(*text) : text.status();
    if (!content.ok()) return content.status();
    contents[name] = *content;
  }
  return contents;
}

absl::Status AddContent(agent::Disk& disk, const std::string& mount_point,
                        const std::string& volume, const Content& content) {
  absl::Status status = CheckVolumeName(volume);
  const std::string description = DescriptionPath(mount_point, volume);
  if (!status.ok() || disk.Exists(description)) return status;
  // As in the engine's directory, the host's other users cannot reach the data.
  status = disk.MakeDirectory(absl::StrCat(mount_point, "/", volume), {.mode = 0700});
  if (status.ok()) status = disk.MakeDirectory(DataPath(mount_point, volume), {.mode = 0755});
  return status.ok() ? disk.Write(description, model::EncodeText(content), {}) : status;
}

absl::Status RenameContent(agent::Disk& disk, const std::string& mount_point,
                           const std::string& from, const std::string& to) {
  const absl::Status renamed =
      disk.Rename(absl::StrCat(mount_point, "/", from), absl::StrCat(mount_point, "/", to));
  return renamed.ok() ? WriteMarker(disk, mount_point) : renamed;
}

absl::Status RemoveContent(agent::Disk& disk, const std::string& mount_point,
                           const std::string& volume) {
  absl::Status status = CheckVolumeName(volume);
  if (!status.ok()) return status;
  const std::string directory = absl::StrCat(mount_point, "/", volume);
  const std::string removed = absl::StrCat(mount_point, "/.removed-", volume);
  disk.RemoveAll(removed);
  if (disk.Exists(directory)) status = disk.Rename(directory, removed);
  disk.RemoveAll(removed);
  return status.ok() ? WriteMarker(disk, mount_point) : status;
}

}  // namespace keelson::mirror
