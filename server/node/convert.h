// Makes a backup for etcd of a snapshot of either format.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "storage/fs/fs.h"

namespace keelson::server {

// Writes `out`, which must not exist, from the snapshot at `path`. Needs as much room again beside
// it meanwhile. Returns how many versions of keys it has. Blocking. Errors: InvalidArgument (the
// file is no snapshot), AlreadyExists, DataLoss, ResourceExhausted.
absl::StatusOr<int64_t> ConvertToEtcd(
    storage::FileSystem& fs, const std::string& path, const std::string& out,
    const std::function<void(const char* what, uint64_t done, uint64_t total)>& progress);

}  // namespace keelson::server
