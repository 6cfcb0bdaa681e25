#include "kvctl/transfer/backup_directory.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <ostream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/bytes.h"
#include "kvctl/transfer/save_file.h"
#include "proto/keelson/backup_files.h"

namespace keelson::kvctl {
namespace {

// Lists the regular files whose names are those of full backups followed by `suffix`.
absl::StatusOr<std::vector<std::string>> ListBackupFiles(const std::string& directory,
                                                         const std::string& suffix) {
  std::vector<std::string> found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename();
    std::error_code vanished;
    if (name.ends_with(suffix) &&
        backup_files::IsFullBackupName(name.substr(0, name.size() - suffix.size())) &&
        std::filesystem::is_regular_file(at->symlink_status(vanished))) {
      found.push_back(at->path());
    }
  }
  if (error) {
    return absl::FailedPreconditionError(
        absl::StrCat("can't list ", directory, ": ", error.message()));
  }
  std::sort(found.begin(), found.end());
  return found;
}

// The change file goes first, because a full backup is of use without it.
absl::Status RemoveBackupUnlessFollowed(const std::string& path) {
  const std::string changes = path + backup_files::kChangesSuffix;
  const auto starting = LockForWriting(changes + kPartSuffix);
  const auto followed = LockForWriting(changes);
  if (!starting.ok() || !followed.ok()) return absl::OkStatus();
  for (const std::string& file : {changes, path}) {
    std::error_code error;
    std::filesystem::remove(file, error);
    if (!error) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("can't remove the old backup ", file, ": ", error.message()));
  }
  return absl::OkStatus();
}

// Reads the head of an archive (storage/snapshot/archive.h, manifest.h). Returns 0 for other files.
uint64_t RevisionOfBackup(const std::string& path) {
  constexpr size_t kManifestOffset = 32;
  constexpr std::string_view kManifestMagic = "KSNP";
  std::string head(128, '\0');
  std::ifstream(path, std::ios::binary)
      .read(head.data(), static_cast<std::streamsize>(head.size()));
  std::string_view rest = std::string_view(head).substr(kManifestOffset);
  if (!head.starts_with("KEELSNAP") || !rest.starts_with(kManifestMagic)) return 0;
  rest.remove_prefix(kManifestMagic.size());
  uint64_t value = 0;
  // The version, the term, the index and the revision.
  for (int field = 0; field < 4; ++field) {
    if (!TakeVarint(&rest, &value)) return 0;
  }
  return value;
}

}  // namespace

std::string BackupPathAt(const std::string& directory, absl::Time time) {
  return std::filesystem::path(directory) /
         absl::FormatTime(backup_files::kNameFormat, time, absl::UTCTimeZone());
}

absl::Time TimeOfBackup(const std::string& path) {
  const std::string name = std::filesystem::path(path).filename();
  absl::Time time;
  return absl::ParseTime(backup_files::kNameParseFormat, name, &time, nullptr) ? time
                                                                               : absl::UnixEpoch();
}

absl::StatusOr<std::vector<std::string>> ListBackups(const std::string& directory) {
  return ListBackupFiles(directory, "");
}

absl::StatusOr<std::vector<std::string>> ListBackupsWithMissing(const std::string& directory) {
  auto paths = ListBackups(directory);
  const auto changes = ListBackupFiles(directory, backup_files::kChangesSuffix);
  if (!paths.ok() || !changes.ok()) return paths.ok() ? changes : paths;
  for (const std::string& path : *changes) paths->push_back(path.substr(0, path.rfind('.')));
  std::sort(paths->begin(), paths->end());
  paths->erase(std::unique(paths->begin(), paths->end()), paths->end());
  return paths;
}

absl::Status RemoveOldestBackups(const std::string& directory, const std::string& made, size_t keep,
                                 std::ostream& warnings) {
  auto others = ListBackups(directory);
  if (!others.ok()) return others.status();
  std::erase_if(*others, [&made](const std::string& path) {
    return std::filesystem::path(path).filename() == std::filesystem::path(made).filename();
  });
  std::string furthest = made;
  for (const std::string& path : *others) {
    const uint64_t revision = RevisionOfBackup(path);
    if (revision > RevisionOfBackup(made) && revision >= RevisionOfBackup(furthest))
      furthest = path;
  }
  if (furthest != made) {
    warnings
        << "kvctl: the cluster was restored or replaced, because its revision is below that of "
        << furthest << "; --keep does not remove that backup" << std::endl;
  }
  for (size_t i = 0; i + keep <= others->size(); ++i) {
    if ((*others)[i] == furthest) continue;
    if (auto status = RemoveBackupUnlessFollowed((*others)[i]); !status.ok()) return status;
  }
  return absl::OkStatus();
}

void RemoveAbandonedParts(const std::string& directory) {
  for (const char* kind : {"", backup_files::kChangesSuffix}) {
    const auto parts = ListBackupFiles(directory, absl::StrCat(kind, kPartSuffix));
    if (!parts.ok()) return;
    for (const std::string& part : *parts) {
      const auto lock = LockForWriting(part);
      std::error_code ignored;
      if (lock.ok()) std::filesystem::remove(part, ignored);
    }
  }
}

}  // namespace keelson::kvctl
