// Large values are written once, into files of their own.
//
//   latest[key] ------+   Both records end with the size of the value.
//   undo[revision] ---+-> values[revision that wrote it, key]
//
// The values lie behind the history in the family "undo". Each flush appends to them, so RocksDB
// has nothing to merge. A value dies when the history that needs it is dropped, and a file is
// rewritten when a sample shows that enough of it is dead (value_collector.h). Nothing counts
// references: whether a value is dead follows from the key's history in the files.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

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

// Estimates the dead share of a file of values from its sample. It returns 0 early if the share
// will hardly reach `min_percent`.
absl::StatusOr<int> EstimateDeadPercent(const RocksDb& db, const rocksdb::SstFileMetaData& file,
                                        int64_t bound, int min_percent);

// Reads a file of values, and returns the disk space that those need that are not dead.
absl::StatusOr<uint64_t> CountLiveBytes(const RocksDb& db, const rocksdb::SstFileMetaData& file,
                                        int64_t bound);

}  // namespace keelson::storage
