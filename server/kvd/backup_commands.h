// The parts of `kvd snapshot` that read continuous backups: `--at` and `verify`.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/node/backup.h"

namespace keelson::server {

enum class BackupUse { kRestore, kConvert };

// Opens the moment that `at`, the value of --at, names in a backup or a directory of backups.
// Reports the chosen backup on stderr. InvalidArgument: `at` is no revision or time.
absl::StatusOr<std::unique_ptr<Backup>> OpenBackupAt(storage::FileSystem& fs,
                                                     const std::string& path, const std::string& at,
                                                     BackupUse use);

// For a restore without --at. Refuses a directory, and warns if `path` has a change file.
absl::Status CheckRestoreWithoutMoment(storage::FileSystem& fs, const std::string& path);

// Restores the full backup at `path` with all its changes below `scratch`, compares the state with
// the recorded hash, and removes it. Returns a JSON object that describes the backup.
absl::StatusOr<std::string> VerifyBackup(storage::FileSystem& fs, const std::string& path,
                                         const std::string& scratch);

}  // namespace keelson::server
