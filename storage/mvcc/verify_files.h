// Checks the files of a store directory that no process writes to, such as a checkpoint.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "storage/fs/fs.h"

namespace keelson::storage {

// A check for each table file, by name. It reads every block and compares its checksum, and returns
// DataLoss, with the name of the file, if one is damaged or cannot be read. Blocks; any thread.
using TableChecks = std::map<std::string, std::function<absl::Status()>>;

// Verifies the other files of `dir` by opening it.
absl::StatusOr<TableChecks> OpenTableChecks(FileSystem* fs, const std::string& dir);

}  // namespace keelson::storage
