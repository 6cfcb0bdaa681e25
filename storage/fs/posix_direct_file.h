// DirectFile on Linux: O_DIRECT and O_DSYNC.
//
// Each holds two locks. The kernel releases the one of fcntl when the process ends, but the one of
// flock only when the last write has ended, too.
#pragma once

#include <memory>
#include <string>

#include "storage/fs/fs.h"
#include "storage/fs/write_ring.h"

namespace keelson::storage {

// Null if that is not possible.
std::unique_ptr<DirectFile> OpenPosixDirectFile(const std::string& path, WriteRing& ring);

// Waits until no direct file of `path`, which is open as `file`, is left. FailedPrecondition
// if another process that still lives has one.
absl::Status AwaitPosixDirectFiles(int file, const std::string& path);

}  // namespace keelson::storage
