// The files of a backup directory: their names, and which of them may be removed.
#pragma once

#include <cstddef>
#include <iosfwd>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace keelson::kvctl {

// The path of a full backup that is made at `time`.
std::string BackupPathAt(const std::string& directory, absl::Time time);
// REQUIRES: `path` is from BackupPathAt or ListBackups.
absl::Time TimeOfBackup(const std::string& path);

// Returns the paths of the full backups, oldest first. Files with other names are not listed.
absl::StatusOr<std::vector<std::string>> ListBackups(const std::string& directory);
// Also lists the full backups that are missing although their change files are there.
absl::StatusOr<std::vector<std::string>> ListBackupsWithMissing(const std::string& directory);

// Removes the oldest backups with their change files until `keep` are left. `made` stays even if
// the clock was set back, and so does a backup to which a follower appends. The backup with the
// highest revision also stays, because a cluster that was replaced may be empty.
// REQUIRES: keep > 0.
absl::Status RemoveOldestBackups(const std::string& directory, const std::string& made, size_t keep,
                                 std::ostream& warnings);

// Removes the partial files of killed runs. Those that are in use or cannot be removed stay.
void RemoveAbandonedParts(const std::string& directory);

}  // namespace keelson::kvctl
