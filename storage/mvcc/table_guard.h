// RocksDB 7.8 trusts the footer of a table file, and parses the block of its properties before it
// verifies their checksum. Damage there can abort the process at every start, so that no repair
// begins.
#pragma once

#include <memory>

#include "rocksdb/file_system.h"

namespace keelson::storage {

// Returns `fs` with one difference: opening a table with such damage fails with Corruption.
// REQUIRES: the tables have format version 5 and XXH3 checksums.
std::shared_ptr<rocksdb::FileSystem> GuardTables(const std::shared_ptr<rocksdb::FileSystem>& fs);

}  // namespace keelson::storage
