#include "storage/mvcc/value_collector.h"

#include <algorithm>
#include <vector>

#include "base/try.h"
#include "storage/mvcc/codec.h"
#include "storage/mvcc/large_values.h"

namespace keelson::storage {
namespace {

// A step ends when it has looked at so many files, or has rewritten so many of the full size.
constexpr size_t kSampledFilesInAStep = 128;
constexpr uint64_t kRewrittenFilesInAStep = 3;
// So many small neighbours are merged.
constexpr size_t kMergedFiles = 8;

// The files of values that begin from `begin` on and before the bound, in their order.
std::vector<rocksdb::SstFileMetaData> ListValueFiles(const RocksDb& db, const std::string& begin,
                                                     int64_t bound) {
  const std::string end = ValueKey({std::max<int64_t>(bound, 0), 0}, "");
  rocksdb::ColumnFamilyMetaData family;
  db.db().GetColumnFamilyMetaData(db.family(kUndo), &family);
  std::vector<rocksdb::SstFileMetaData> files;
  for (const rocksdb::LevelMetaData& level : family.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (begin <= file.smallestkey && file.smallestkey < end) files.push_back(file);
    }
  }
  std::sort(files.begin(), files.end(),
            [](const auto& a, const auto& b) { return a.smallestkey < b.smallestkey; });
  return files;
}

}  // namespace

// Rewrites the files of one step. The compaction filter leaves out the dead values.
class ValueCollector::Rewriter {
 public:
  Rewriter(ValueCollector& collector, int64_t bound)
      : collector_(collector), db_(*collector.db_), bound_(bound), room_(collector.free_bytes_) {}

  absl::Status Take(const rocksdb::SstFileMetaData& file) {
    const int min_percent = collector_.min_dead_percent_;
    KEELSON_TRY_VALUE(dead_percent, EstimateDeadPercent(db_, file, bound_, min_percent));
    const uint64_t file_bytes = db_.options().file_bytes;
    const bool is_dead = dead_percent >= min_percent;
    const bool is_small = !is_dead && file.size < file_bytes / kMergedFiles;
    if (!is_small || run_bytes_ + file.size > file_bytes) KEELSON_TRY(EndRun());
    if (is_small) {
      run_.push_back(file.name);
      run_bytes_ += file.size;
    }
    if (!is_dead) return absl::OkStatus();
    KEELSON_TRY_VALUE(needed, RoomFor(file, dead_percent));
    return Rewrite({file.name}, file.size, needed);
  }

  absl::Status EndRun() {
    const std::vector<std::string> run = std::exchange(run_, {});
    const uint64_t bytes = std::exchange(run_bytes_, 0);
    return run.size() >= kMergedFiles ? Rewrite(run, bytes, bytes) : absl::OkStatus();
  }

  bool is_used_up() const {
    return read_bytes_ >= kRewrittenFilesInAStep * db_.options().file_bytes;
  }

 private:
  // If the error of the sample could fill the disk, the values are counted.
  absl::StatusOr<uint64_t> RoomFor(const rocksdb::SstFileMetaData& file, int dead_percent) {
    const uint64_t estimate = file.size * (100 - dead_percent) / 100;
    if (file.size <= room_) return file.size;
    if (estimate > room_) return estimate;
    read_bytes_ += file.size;
    return CountLiveBytes(db_, file, bound_);
  }

  // The old files may be linked into a snapshot, so their room does not count as free.
  absl::Status Rewrite(const std::vector<std::string>& files, uint64_t bytes, uint64_t needed) {
    if (needed > room_) {
      collector_.lacking_bytes_ = std::min(collector_.lacking_bytes_.load(), needed);
      return absl::OkStatus();
    }
    room_ -= needed;
    read_bytes_ += bytes;
    if (db_.CheckFlush().ok())
      db_.CompactFiles(kUndo, files, db_.db().NumberLevels(db_.family(kUndo)) - 1);
    // After a failure the store must be opened again, and on a full disk no flush would say so.
    return db_.CheckFlush();
  }

  ValueCollector& collector_;
  RocksDb& db_;
  const int64_t bound_;
  uint64_t room_;
  uint64_t read_bytes_ = 0;
  std::vector<std::string> run_;  // of small neighbours
  uint64_t run_bytes_ = 0;
};

// Fewer dead values are tolerated once a snapshot would hardly fit beside the store.
void ValueCollector::SetRoom(uint64_t free_bytes, uint64_t store_bytes, bool is_full) {
  const int percent = is_full ? 1 : free_bytes < store_bytes + store_bytes / 4 ? 25 : 50;
  free_bytes_ = free_bytes;
  if (percent < min_dead_percent_.exchange(percent) || free_bytes > lacking_bytes_) WantSweep();
}

absl::Status ValueCollector::Step() {
  if (db_->options().metadata_in_memory) is_wanted_ = false;  // Such a store cannot write a file.
  if (!has_work()) return absl::OkStatus();
  if (!is_sweeping_.exchange(true)) {
    lacking_bytes_ = UINT64_MAX;
    is_wanted_ = false;
    next_ = ValueKey({0, 0}, "");
  }
  const int64_t bound = db_->retention().droppable_below();
  const std::vector<rocksdb::SstFileMetaData> files = ListValueFiles(*db_, next_, bound);
  Rewriter rewriter(*this, bound);
  size_t taken = 0;
  for (; taken < std::min(files.size(), kSampledFilesInAStep) && !rewriter.is_used_up(); ++taken)
    KEELSON_TRY(rewriter.Take(files[taken]));
  KEELSON_TRY(rewriter.EndRun());
  if (taken < files.size()) next_ = files[taken].smallestkey;
  is_sweeping_ = taken < files.size();
  return absl::OkStatus();
}

}  // namespace keelson::storage
