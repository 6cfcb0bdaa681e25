// The store's disk work, each piece a BackgroundJob. They keep the database open by themselves.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "storage/mvcc/background_job.h"
#include "storage/mvcc/rocks_db.h"
#include "storage/mvcc/value_collector.h"
#include "storage/mvcc/write_buffer.h"

namespace keelson::storage {

// Runs FlushFrozen.
std::unique_ptr<BackgroundJob> MakeFlushJob(std::shared_ptr<WriteBuffer> buffer, int64_t bound);

// Removes files of "undo" that lie wholly below the bound, and rewrites files of which dead
// tombstones make up a large part. It gives way once much is unflushed.
std::unique_ptr<BackgroundJob> MakeDropHistoryJob(
    std::shared_ptr<RocksDb> db, int64_t bound,
    std::shared_ptr<const std::atomic<uint64_t>> unflushed_bytes,
    std::shared_ptr<ValueCollector> values);
// Runs a step of the collector, as the job above does at its end.
std::unique_ptr<BackgroundJob> MakeDropValuesJob(std::shared_ptr<ValueCollector> values);

// Of the files from number `from` on, until `max_bytes` are read; at least one.
std::unique_ptr<VerifyJob> MakeVerifyJob(std::shared_ptr<RocksDb> db, uint64_t from,
                                         uint64_t max_bytes);

std::unique_ptr<BackgroundJob> MakeCompactionJob(std::shared_ptr<RocksDb> db);
std::unique_ptr<BackgroundJob> MakeCheckpointJob(std::shared_ptr<RocksDb> db, std::string dir);

}  // namespace keelson::storage
