// A file system that guards the database against four faults of RocksDB 7.8:
//
// - It parses the properties of a table before it verifies their checksum. Damage there can abort
//   the process at every start, so that no repair begins. Here, opening fails with Corruption.
// - It deletes the tables of an ingestion after a failed write of the MANIFEST, although the record
//   that names them may have reached the disk. Here, they stay until the next start.
// - If it then fails to write a new MANIFEST, too, it deletes the current one. Here, that stays.
// - It ignores errors while it reads the first and the last key of a file to ingest, and aborts or
//   adds the file with wrong bounds. Here, such a file cannot be linked into the database.
#pragma once

#include <atomic>
#include <memory>

#include "rocksdb/file_system.h"

namespace keelson::storage {

// Begins the names of the files that wait for their ingestion.
inline constexpr char kIncomingPrefix[] = "incoming-";

// The caller sets `*keep_tables` when a write of the MANIFEST fails.
// REQUIRES: the tables have format version 5 and XXH3 checksums.
std::shared_ptr<rocksdb::FileSystem> GuardTables(const std::shared_ptr<rocksdb::FileSystem>& fs,
                                                 const std::atomic<bool>* keep_tables);

}  // namespace keelson::storage
