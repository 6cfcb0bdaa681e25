#include "storage/mvcc/jobs.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "rocksdb/convenience.h"
#include "rocksdb/utilities/checkpoint.h"
#include "storage/mvcc/checkpoint_mend.h"
#include "storage/mvcc/codec.h"
#include "storage/mvcc/flush.h"
#include "storage/mvcc/rocks_fs.h"

namespace keelson::storage {
namespace {

class FlushJob : public BackgroundJob {
 public:
  FlushJob(std::shared_ptr<WriteBuffer> buffer, int64_t bound)
      : buffer_(std::move(buffer)), bound_(bound) {}
  const char* name() const override { return "flush"; }
  absl::Status Run() override { return FlushFrozen(*buffer_, bound_); }

 private:
  const std::shared_ptr<WriteBuffer> buffer_;
  const int64_t bound_;
};

// About what a compaction of `file`, which is in level `from`, reads on its way to the last level.
uint64_t BytesBelow(const rocksdb::ColumnFamilyMetaData& files,
                    const rocksdb::SstFileMetaData& file, int from) {
  std::string first = file.smallestkey, last = file.largestkey;
  uint64_t bytes = 0;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    if (level.level < from) continue;
    for (const rocksdb::SstFileMetaData& other : level.files) {
      if (level.level > 0 && (other.largestkey < first || other.smallestkey > last)) continue;
      first = std::min(first, other.smallestkey);
      last = std::max(last, other.largestkey);
      bytes += other.size;
    }
  }
  return bytes;
}

class DropHistoryJob : public BackgroundJob {
 public:
  DropHistoryJob(std::shared_ptr<RocksDb> db, int64_t bound,
                 std::shared_ptr<const std::atomic<uint64_t>> unflushed_bytes,
                 std::shared_ptr<ValueCollector> values)
      : db_(std::move(db)),
        bound_(bound),
        unflushed_bytes_(std::move(unflushed_bytes)),
        values_(std::move(values)) {}
  const char* name() const override { return "drop history"; }

  absl::Status Run() override {
    const std::string end = UndoKey({std::max<int64_t>(bound_, 0), 0});
    const rocksdb::Slice end_slice = ToSlice(end);
    const rocksdb::RangePtr range(nullptr, &end_slice);
    absl::Status status =
        FromRocks(rocksdb::DeleteFilesInRanges(&db_->db(), db_->family(kUndo), &range, 1, false),
                  db_->Describe("drop history"));
    if (!status.ok()) return status;
    DropLeftovers(UndoKey({std::max<int64_t>(bound_, 0) + 1, 0}));
    KEELSON_TRY(RewriteTombstones());
    return values_->Step();
  }

 private:
  // DeleteFilesInRanges passes over files in level 0, and over those with changes of the bound's
  // own revision. Compacting such costs little: the filter skips from their first key to the bound,
  // and keeps of these changes only that they were made.
  void DropLeftovers(const std::string& above) {
    rocksdb::ColumnFamilyMetaData files;
    db_->db().GetColumnFamilyMetaData(db_->family(kUndo), &files);
    for (const rocksdb::LevelMetaData& level : files.levels) {
      std::vector<std::string> dead;
      for (const rocksdb::SstFileMetaData& file : level.files) {
        if (file.largestkey < above && IsFree(file)) dead.push_back(file.name);
      }
      if (!dead.empty())
        db_->CompactFiles(kUndo, dead, level.level == 0 ? files.levels.back().level : level.level);
    }
  }

  // Notes a file that a compaction holds as left over: that one may have an older bound.
  bool IsFree(const rocksdb::SstFileMetaData& file) {
    if (file.being_compacted) db_->retention().NoteLeftOver();
    return !file.being_compacted;
  }

  // A flush waits for this job to end. What is left then goes with the next drop.
  bool FlushWaits() const { return *unflushed_bytes_ > db_->options().much_unflushed_bytes; }

  // Files worth rewriting: a quarter of the records at least are tombstones, the oldest covered.
  static constexpr uint64_t kTombstoneShare = 4;

  absl::Status RewriteTombstones() {
    rocksdb::TablePropertiesCollection tables;
    absl::Status status = FromRocks(
        db_->db().GetPropertiesOfAllTables(db_->family(kLatest), &tables), db_->Describe("drop"));
    if (!status.ok()) return status;
    rocksdb::ColumnFamilyMetaData files;
    db_->db().GetColumnFamilyMetaData(db_->family(kLatest), &files);
    for (const rocksdb::LevelMetaData& level : files.levels) {
      for (const rocksdb::SstFileMetaData& file : level.files) {
        auto table = tables.find(absl::StrCat(file.db_path, file.name));
        if (table == tables.end()) continue;
        const TombstoneCount count = ReadTombstoneCount(*table->second);
        if (count.tombstones * kTombstoneShare < table->second->num_entries ||
            count.tombstones == 0 || count.oldest > bound_ || !IsFree(file)) {
          continue;
        }
        if (FlushWaits()) {
          db_->retention().NoteLeftOver();
          return absl::OkStatus();
        }
        db_->CompactFiles(kLatest, {file.name}, TargetLevel(files, file, level.level));
      }
    }
    return absl::OkStatus();
  }

  // Only the last level frees the deleted values, but flushes wait for this job. If the way there
  // is long, the job only turns tombstones into RocksDB's deletions, which then sink in the
  // background.
  int TargetLevel(const rocksdb::ColumnFamilyMetaData& files, const rocksdb::SstFileMetaData& file,
                  int level) const {
    constexpr uint64_t kMaxFiles = 8;
    const int last = files.levels.back().level;
    if (BytesBelow(files, file, level) <= kMaxFiles * db_->options().file_bytes) return last;
    uint64_t base = last;
    db_->db().GetIntProperty(db_->family(kLatest), rocksdb::DB::Properties::kBaseLevel, &base);
    return level == 0 ? static_cast<int>(base) : level;
  }

  const std::shared_ptr<RocksDb> db_;
  const int64_t bound_;
  const std::shared_ptr<const std::atomic<uint64_t>> unflushed_bytes_;
  const std::shared_ptr<ValueCollector> values_;
};

class DropValuesJob : public BackgroundJob {
 public:
  explicit DropValuesJob(std::shared_ptr<ValueCollector> values) : values_(std::move(values)) {}
  const char* name() const override { return "drop values"; }
  absl::Status Run() override { return values_->Step(); }

 private:
  const std::shared_ptr<ValueCollector> values_;
};

class CompactionJob : public BackgroundJob {
 public:
  explicit CompactionJob(std::shared_ptr<RocksDb> db) : db_(std::move(db)) {}
  const char* name() const override { return "compaction"; }
  absl::Status Run() override {
    db_->env().RunOneCompaction();
    return absl::OkStatus();
  }

 private:
  const std::shared_ptr<RocksDb> db_;
};

class CheckpointJob : public BackgroundJob {
 public:
  CheckpointJob(std::shared_ptr<RocksDb> db, std::string dir)
      : db_(std::move(db)), dir_(std::move(dir)) {}
  const char* name() const override { return "checkpoint"; }

  // Never flushes by itself: what is flushed is a complete state with its own index.
  absl::Status Run() override {
    rocksdb::Checkpoint* raw = nullptr;
    rocksdb::Status status = rocksdb::Checkpoint::Create(&db_->db(), &raw);
    const std::unique_ptr<rocksdb::Checkpoint> checkpoint(raw);
    if (status.ok()) status = checkpoint->CreateCheckpoint(dir_, UINT64_MAX);
    if (status.ok()) status = MendCheckpoint(&db_->env(), db_->options().dir, dir_);
    return FromRocks(status, db_->Describe(absl::StrCat("checkpoint into ", dir_)));
  }

 private:
  const std::shared_ptr<RocksDb> db_;
  const std::string dir_;
};

}  // namespace

std::unique_ptr<BackgroundJob> MakeFlushJob(std::shared_ptr<WriteBuffer> buffer, int64_t bound) {
  return std::make_unique<FlushJob>(std::move(buffer), bound);
}

std::unique_ptr<BackgroundJob> MakeDropHistoryJob(
    std::shared_ptr<RocksDb> db, int64_t bound,
    std::shared_ptr<const std::atomic<uint64_t>> unflushed_bytes,
    std::shared_ptr<ValueCollector> values) {
  return std::make_unique<DropHistoryJob>(std::move(db), bound, std::move(unflushed_bytes),
                                          std::move(values));
}

std::unique_ptr<BackgroundJob> MakeDropValuesJob(std::shared_ptr<ValueCollector> values) {
  return std::make_unique<DropValuesJob>(std::move(values));
}

std::unique_ptr<BackgroundJob> MakeCompactionJob(std::shared_ptr<RocksDb> db) {
  return std::make_unique<CompactionJob>(std::move(db));
}

std::unique_ptr<BackgroundJob> MakeCheckpointJob(std::shared_ptr<RocksDb> db, std::string dir) {
  return std::make_unique<CheckpointJob>(std::move(db), std::move(dir));
}

}  // namespace keelson::storage
