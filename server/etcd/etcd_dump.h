// The present content of a backup in the format of etcd, for `kvctl cluster recover`. Each line is
// one JSON object, with all bytes in base64:
//
//   {"role": authpb.Role}   {"user": authpb.User}   {"auth": true}   {"key": KEY, "value": VALUE}
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "storage/fs/fs.h"

namespace keelson::server {

// Leaves out the history, and the keys that have a lease. Keeps the names of all keys in memory.
absl::Status DumpEtcdBackup(storage::FileSystem& fs, const std::string& path,
                            absl::FunctionRef<void(const std::string& line)> print);

}  // namespace keelson::server
