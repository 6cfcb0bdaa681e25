// DirectFile on Linux: O_DIRECT and O_DSYNC.
//
// Each holds a shared flock. The kernel releases it only when the last write has ended, even if the
// process was killed before.
#pragma once

#include <memory>
#include <string>

#include "storage/fs/fs.h"
#include "storage/fs/write_ring.h"

namespace keelson::storage {

// Null if that is not possible.
std::unique_ptr<DirectFile> OpenPosixDirectFile(const std::string& path, WriteRing& ring);

// Waits until no direct file of `path`, which is open as `file`, is left; 10 s at most.
absl::Status AwaitPosixDirectFiles(int file, const std::string& path);

}  // namespace keelson::storage
