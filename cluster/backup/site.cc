#include "cluster/backup/site.h"

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "cluster/agent/volumes/volume_disk.h"
#include "cluster/content/store.h"
#include "cluster/model/digest.h"

namespace keelson::backup {

absl::StatusOr<std::string> Site::PathOf(const std::string& name,
                                         const model::Volume& record) const {
  if (record.kind == model::DataKind::kHostPath) {
    std::error_code error;
    std::string path = std::filesystem::weakly_canonical(record.path, error);
    if (!error && record.path.starts_with('/')) return path;
    return absl::FailedPreconditionError(record.path + " is not a usable path");
  }
  if (!content::IsVolumeName(name))
    return absl::InvalidArgumentError(name + " is not the name of a volume");
  if (record.kind == model::DataKind::kProjectDirectory)
    return absl::StrCat(data_directory, "/data/", name);
  const auto found = agent::VolumeDisk(docker, data_directory).Find(name, record);
  if (found.ok()) return found->path;
  if (!absl::IsFailedPrecondition(found.status())) return found.status();
  return absl::UnimplementedError(
      name + " is not a directory of the host; give it a `dump` command, or `x-backup: false`");
}

std::string FileNameOf(const std::string& volume) {
  if (content::IsVolumeName(volume)) return volume;
  return model::HexDigest(volume, 8);
}

bool PathExists(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(std::filesystem::symlink_status(path, error));
}

std::vector<std::string> EntriesOf(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error); !error && at != end(at);
       at.increment(error))
    names.push_back(at->path().filename());
  return names;
}

void RemoveTree(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
}

absl::Status WriteNote(const std::string& path, const std::string& content) {
  const absl::Status made = CreatePrivateDirectory(std::filesystem::path(path).parent_path());
  return made.ok() ? WriteFileAtomically(path, content) : made;
}

}  // namespace keelson::backup
