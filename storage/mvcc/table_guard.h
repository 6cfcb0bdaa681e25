// RocksDB 7.8 trusts the footer of a table file, and parses the block of its properties before it
// verifies their checksum. Damage there can abort the process at every start, so that no repair
// begins.
//
// It also deletes the tables of an ingestion after a failed write of the MANIFEST. The record that
// names them may have reached the disk all the same, and then the database would not open again.
//
// And it ignores errors while it reads the first and the last key of a file to ingest. It then
// aborts, or adds the file with wrong bounds, so that lookups miss it.
#pragma once

#include <atomic>
#include <memory>

#include "rocksdb/file_system.h"

namespace keelson::storage {

// Begins the names of the files that wait for their ingestion.
inline constexpr char kIncomingPrefix[] = "incoming-";

// Returns `fs` with three differences. Opening a table with such damage fails with Corruption, and
// no table is deleted once `*keep_tables` is true; the next start removes those that nothing names.
// Once an incoming file could not be read, no such file can be linked into the database.
// REQUIRES: the tables have format version 5 and XXH3 checksums.
std::shared_ptr<rocksdb::FileSystem> GuardTables(const std::shared_ptr<rocksdb::FileSystem>& fs,
                                                 const std::atomic<bool>* keep_tables);

}  // namespace keelson::storage
