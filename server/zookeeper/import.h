// Makes a store from the data directory of a ZooKeeper server.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/node/backup.h"
#include "storage/fs/fs.h"

namespace keelson::server::zookeeper {

// Whether `path` is ZooKeeper's dataDir, or the directory version-2 in it.
bool IsDataDirectory(storage::FileSystem& fs, const std::string& path);

struct Import {
  std::shared_ptr<const Backup> backup;
  std::vector<std::string> notes;  // for the operator: what was read, and what was left out
};

// Reads the newest intact snapshot and all later changes into memory. `log_directory` is
// ZooKeeper's dataLogDir, if it has one. Errors name the file.
absl::StatusOr<Import> ReadDataDirectory(storage::FileSystem& fs, const std::string& path,
                                         const std::optional<std::string>& log_directory);

}  // namespace keelson::server::zookeeper
