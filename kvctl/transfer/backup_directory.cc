#include "kvctl/transfer/backup_directory.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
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

absl::Status RemoveOldestBackups(const std::string& directory, const std::string& made,
                                 size_t keep) {
  auto others = ListBackups(directory);
  if (!others.ok()) return others.status();
  std::erase_if(*others, [&made](const std::string& path) {
    return std::filesystem::path(path).filename() == std::filesystem::path(made).filename();
  });
  for (size_t i = 0; i + keep <= others->size(); ++i) {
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
