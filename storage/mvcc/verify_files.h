// Checks the files of a store directory that no process writes to, such as a checkpoint.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "storage/fs/fs.h"

namespace keelson::storage {

// Reads every block of every table file in `dir` and compares its checksum. Blocks; any thread.
// Returns DataLoss, with the name of the file, if one is damaged or cannot be read.
absl::Status VerifyStoreFiles(FileSystem* fs, const std::string& dir);

}  // namespace keelson::storage
