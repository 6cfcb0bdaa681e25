// Lets RocksDB open a store on a disk without free space (MvccOptions::metadata_in_memory).
//
// RocksDB writes a new MANIFEST, CURRENT and OPTIONS file whenever it opens a database. This file
// system keeps those files in memory, reads table files from the disk, and changes nothing in the
// store's directory. Creating a table file there fails as it would on a full disk. Other
// directories, such as that of a checkpoint, are on the disk.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "rocksdb/file_system.h"

namespace keelson::storage {

// Blocks. `dir` is the directory of the store on `disk`.
absl::StatusOr<std::shared_ptr<rocksdb::FileSystem>> MakeMemoryMetadataFileSystem(
    const std::shared_ptr<rocksdb::FileSystem>& disk, const std::string& dir);

}  // namespace keelson::storage
