// The RocksDB options, apart from the code that opens it. Reasons stand beside what is unusual.
#include <atomic>
#include <map>
#include <memory>
#include <mutex>

#include "rocksdb/cache.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/listener.h"
#include "rocksdb/sst_partitioner.h"
#include "rocksdb/table.h"
#include "rocksdb/version.h"
#include "storage/mvcc/large_values.h"
#include "storage/mvcc/rocks_db.h"
#include "storage/mvcc/rocks_fs.h"
#include "storage/mvcc/write_limiter.h"

namespace keelson::storage {
namespace {

class SilentLogger : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

rocksdb::BlockBasedTableOptions TableOptions(Family family, uint64_t block_bytes,
                                             std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = std::move(cache);
  table.block_size = block_bytes;
  table.format_version = 5;  // table_guard.h relies on this version and this checksum.
  table.checksum = rocksdb::kXXH3;
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  // Partitions: at 100 GB, neither the filters nor the indexes would fit into the cache.
  if (family == kLatest || family == kUndo)
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  if (family == kLatest) {
    table.partition_filters = true;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  }
  // Looked up by names that mostly are not there.
  if (family == kMeta || family == kLeases)
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  return table;
}

}  // namespace

// After a background error the store is closed and opened again; nothing heals in the background.
// Counts the bytes that running compactions read.
class RocksDb::Listener : public rocksdb::EventListener {
 public:
  explicit Listener(RocksDb* owner) : owner_(owner) {}

  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override {
    uint64_t total = 0;
    for (const std::string& file : job.input_files) {
      uint64_t bytes = 0;
      if (db->GetEnv()->GetFileSize(file, &bytes).ok()) total += bytes;
    }
    const std::lock_guard lock(mutex_);
    jobs_[job.job_id] = total;
    owner_->compacting_bytes_ += total;
  }
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) override {
    const std::lock_guard lock(mutex_);
    const auto it = jobs_.find(job.job_id);
    if (it == jobs_.end()) return;
    owner_->compacting_bytes_ -= it->second;
    jobs_.erase(it);
  }
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    using Reason = rocksdb::BackgroundErrorReason;
    if (reason == Reason::kManifestWrite || reason == Reason::kManifestWriteNoWAL)
      owner_->has_manifest_failed_ = true;
    const absl::Status status = FromRocks(*error, owner_->Describe("write"));
    if (!absl::IsResourceExhausted(status)) return owner_->Spend(status);
    const std::lock_guard lock(owner_->mutex_);
    owner_->failure_.Update(status);
  }
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status,
                            bool* auto_recovery) override {
    *auto_recovery = false;
  }

 private:
  RocksDb* const owner_;
  std::mutex mutex_;
  std::map<int, uint64_t> jobs_;  // under mutex_
};

rocksdb::DBOptions RocksDb::DatabaseOptions() {
  rocksdb::DBOptions db;
  db.env = env_.get();
  db.create_if_missing = !options_.must_exist;
  db.create_missing_column_families = true;
  db.max_background_jobs = 2;
  db.max_open_files = 1000;  // opening a store touches a bounded number of files
  db.max_file_opening_threads = 1;
  db.skip_stats_update_on_db_open = true;
#if ROCKSDB_MAJOR < 11
  db.skip_checking_sst_file_sizes_on_db_open = true;
#endif
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  db.enable_thread_tracking = false;
  db.max_bgerror_resume_count = 0;
  db.info_log = std::make_shared<SilentLogger>();
  db.listeners = {std::make_shared<Listener>(this)};
  db.allow_fallocate = false;
  db.max_manifest_file_size = 4 << 20;
  if (!options_.manual_background) {
    // Spread write-back: a burst would sit before the log's sync, on a slow disk for seconds.
    db.bytes_per_sync = 1 << 20;
    db.strict_bytes_per_sync = true;
    // Otherwise the loop deletes obsolete files whenever its iterator is their last user.
    db.avoid_unnecessary_blocking_io = true;
    if (options_.background_bytes_per_second != 0) {
      db.rate_limiter = MakeWriteLimiter(static_cast<int64_t>(options_.background_bytes_per_second),
                                         env_->GetSystemClock());
    }
  }
  return db;
}

rocksdb::ColumnFamilyOptions RocksDb::FamilyOptions(Family family) const {
  rocksdb::ColumnFamilyOptions cf;
  cf.compression = rocksdb::kLZ4Compression;
  cf.target_file_size_base = options_.file_bytes;
  cf.max_bytes_for_level_base = options_.file_bytes * 2;
  cf.level_compaction_dynamic_level_bytes = true;
  cf.level0_file_num_compaction_trigger = options_.compact_at_l0_files;
  // RocksDB never holds a write back: the loop must not wait. StartFlush sets the pace of the work
  // in the background, and the node holds its clients back (server/node/write_limits.h).
  cf.level0_slowdown_writes_trigger = 1 << 20;
  cf.level0_stop_writes_trigger = 1 << 20;
  cf.soft_pending_compaction_bytes_limit = 0;
  cf.hard_pending_compaction_bytes_limit = 0;
  if (family == kLatest) {
    // Every few flushes rewrite the level below level 0. So it is not compressed, and it has small
    // files, of which writes to one prefix touch only a few. Without this list, RocksDB 7.8 would
    // also move files out of level 0 without regard to a running CompactFiles.
    cf.compression_per_level = {rocksdb::kNoCompression, rocksdb::kNoCompression, cf.compression};
    cf.target_file_size_base = options_.file_bytes / 8;
    cf.target_file_size_multiplier = 2;
    cf.max_compaction_bytes = options_.file_bytes * 25;  // RocksDB's default for large files
    cf.compaction_filter_factory = MakeLatestFilter(retention_);
    cf.table_properties_collector_factories = {MakeTombstoneCounter(options_.min_deletions)};
  }
  if (family == kUndo) {
    cf.compaction_filter_factory = MakeUndoFilter(retention_, this);
    cf.table_properties_collector_factories = {MakeValueSampler()};
    // With a filter, RocksDB would rewrite each file after 30 days, even on a disk without room.
    cf.periodic_compaction_seconds = 0;
    // A file with both history and values would overlap all history that is still to come.
    cf.sst_partitioner_factory = rocksdb::NewSstPartitionerFixedPrefixFactory(1);
  }
  cf.table_factory.reset(
      rocksdb::NewBlockBasedTableFactory(TableOptions(family, options_.block_bytes, cache_)));
  return cf;
}

}  // namespace keelson::storage
