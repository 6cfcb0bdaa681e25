// Large values are written once, into files of their own.
//
//   latest[key] ------+   Both records end with the size of the value.
//   undo[revision] ---+-> values[revision that wrote it, key]
//
// The values lie behind the history in the family "undo". Each flush appends to them, so RocksDB
// has nothing to merge. A value dies when the history that needs it is dropped, and a file is
// rewritten when a sample shows that enough of it is dead. Nothing counts references: whether a
// value is dead follows from the key's history in the files.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "rocksdb/table_properties.h"
#include "storage/mvcc/rocks_db.h"

namespace keelson::storage {

// Whether nothing at `bound` or later needs the value under `value_key`. It is false after an
// error.
// REQUIRES: the files have a compaction at `bound` or later.
bool IsValueDead(const RocksDb& db, std::string_view value_key, int64_t bound);

// Notes a random sample of each file's values, weighted by their sizes.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeValueSampler();

// Returns groups of files that should each be compacted in one go: a file that is half dead, or
// many small neighbours. On a disk that is short of room, any dead value in the sample is enough.
// The groups that need the least room come first.
absl::StatusOr<std::vector<std::vector<std::string>>> PickValueFiles(RocksDb& db, int64_t bound);

}  // namespace keelson::storage
