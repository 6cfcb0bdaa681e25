// Makes the data directory of a ZooKeeper server from a backup. README.md gives the reasons for
// its zxid and its sessions.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/node/backup.h"
#include "storage/fs/fs.h"

namespace keelson::server::zookeeper {

struct ExportOptions {
  // Leaves out the keys outside the tree. Otherwise a backup with such keys is refused.
  bool drop_other_keys = false;
  // No client was served after the backup, so a session that began on ZooKeeper may go on.
  bool keep_sessions = false;
  std::function<void(const char* what, uint64_t done, uint64_t total)> progress =
      [](const char*, uint64_t, uint64_t) {};
};

// Writes version-2 into `directory`, which must be empty or missing, and unpacks the backup there
// meanwhile. version-2 appears only when it is complete and durable. Returns sentences for the
// operator: what was written, what was left out, and which settings ZooKeeper needs. Blocking.
absl::StatusOr<std::vector<std::string>> WriteDataDirectory(storage::FileSystem& fs,
                                                            const Backup& backup,
                                                            const std::string& directory,
                                                            const ExportOptions& options);

}  // namespace keelson::server::zookeeper
