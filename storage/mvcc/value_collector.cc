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
  explicit Rewriter(ValueCollector& collector)
      : collector_(collector), db_(*collector.db_), room_(collector.free_bytes_) {}

  void Take(const rocksdb::SstFileMetaData& file, int dead_percent) {
    const uint64_t file_bytes = db_.options().file_bytes;
    const bool is_dead = dead_percent >= collector_.min_dead_percent_;
    const bool is_small = !is_dead && file.size < file_bytes / kMergedFiles;
    if (!is_small || run_bytes_ + file.size > file_bytes) EndRun();
    constexpr int kErrorOfSample = 10;
    if (is_dead)
      Rewrite({file.name}, file.size, file.size * (100 + kErrorOfSample - dead_percent) / 100);
    if (!is_small) return;
    run_.push_back(file.name);
    run_bytes_ += file.size;
  }

  void EndRun() {
    if (run_.size() >= kMergedFiles) Rewrite(run_, run_bytes_, run_bytes_);
    run_.clear();
    run_bytes_ = 0;
  }

  bool is_used_up() const {
    return read_bytes_ >= kRewrittenFilesInAStep * db_.options().file_bytes;
  }

 private:
  // The old files may be linked into a snapshot, so their room does not count as free.
  void Rewrite(const std::vector<std::string>& files, uint64_t bytes, uint64_t live_bytes) {
    if (!db_.CheckFlush().ok()) return;
    if (live_bytes > room_) {
      collector_.lacking_bytes_ = std::min(collector_.lacking_bytes_.load(), live_bytes);
      return;
    }
    room_ -= live_bytes;
    read_bytes_ += bytes;
    db_.CompactFiles(kUndo, files, db_.db().NumberLevels(db_.family(kUndo)) - 1);
  }

  ValueCollector& collector_;
  RocksDb& db_;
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
  if (!has_work()) return absl::OkStatus();
  if (!is_sweeping_.exchange(true)) {
    lacking_bytes_ = UINT64_MAX;
    is_wanted_ = false;
    next_ = ValueKey({0, 0}, "");
  }
  const int64_t bound = db_->retention().droppable_below();
  const std::vector<rocksdb::SstFileMetaData> files = ListValueFiles(*db_, next_, bound);
  Rewriter rewriter(*this);
  size_t taken = 0;
  for (; taken < std::min(files.size(), kSampledFilesInAStep) && !rewriter.is_used_up(); ++taken) {
    KEELSON_TRY_VALUE(dead, EstimateDeadPercent(*db_, files[taken], bound, min_dead_percent_));
    rewriter.Take(files[taken], dead);
  }
  rewriter.EndRun();
  if (taken < files.size()) next_ = files[taken].smallestkey;
  is_sweeping_ = taken < files.size();
  return absl::OkStatus();
}

}  // namespace keelson::storage
