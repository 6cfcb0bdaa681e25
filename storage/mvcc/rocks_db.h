// One open RocksDB database with our column families and options.
//
// Shared by the store, its views and its jobs; closed when the last of them lets go. Any thread may
// read; only TableFiles writes.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rocksdb/db.h"
#include "storage/mvcc/gaps.h"
#include "storage/mvcc/mvcc_store.h"
#include "storage/mvcc/oldest_needed.h"
#include "storage/mvcc/retention.h"
#include "storage/mvcc/rocks_env.h"

namespace keelson::storage {

enum Family { kMeta = 0, kLatest, kUndo, kLeases, kLeaseKeys, kFamilies };

// How long records will probably stay in a new file. Only long-lived ones are worth compressing.
enum class Longevity { kShort, kLong };

// Takes the records of a family. Without a value, the record is a deletion.
using RecordSink =
    absl::FunctionRef<absl::Status(std::string_view key, std::optional<std::string_view> value)>;

// It keeps its database open.
using SnapshotPtr = std::shared_ptr<const rocksdb::Snapshot>;

inline std::string_view ToView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }
inline rocksdb::Slice ToSlice(std::string_view text) { return {text.data(), text.size()}; }

// Every read begins with these options. The store writes no range deletions. An iterator of
// RocksDB 7.8 that looks for them ignores an error in the first block of the next file, and skips
// the rest of that level.
inline rocksdb::ReadOptions NewReadOptions() {
  rocksdb::ReadOptions options = {};
  options.ignore_range_deletions = true;
  return options;
}

class RocksDb : public std::enable_shared_from_this<RocksDb> {
 public:
  static absl::StatusOr<std::shared_ptr<RocksDb>> Open(const MvccOptions& options, bool read_only);
  ~RocksDb();
  RocksDb(const RocksDb&) = delete;
  RocksDb& operator=(const RocksDb&) = delete;

  rocksdb::DB& db() const { return *db_; }
  rocksdb::ColumnFamilyHandle* family(Family family) const { return families_[family]; }
  std::vector<rocksdb::ColumnFamilyHandle*> families() const;
  Retention& retention() { return *retention_; }
  // REQUIRES: `family` is kLatest or kLeaseKeys.
  Gaps& gaps(Family family) const { return family == kLatest ? key_gaps_ : attachment_gaps_; }
  OldestNeeded& oldest_needed() const { return oldest_needed_; }
  RocksEnv& env() { return *env_; }
  const MvccOptions& options() const { return options_; }

  // Reads the files alone, which is what a crash now would leave. Returns nullopt where there is no
  // such key. DataLoss.
  absl::StatusOr<std::optional<std::string>> Get(Family family, std::string_view key,
                                                 const rocksdb::Snapshot* snapshot = nullptr) const;
  SnapshotPtr Snapshot();
  // Rewrites the files through the family's filter, on this thread. A failing disk shows in the
  // next flush.
  void CompactFiles(Family family, const std::vector<std::string>& files, int to_level);

  // Converts the status of a read, and remembers the first damage that a read has met.
  absl::Status CheckRead(const rocksdb::Status& status, std::string_view what) const;
  absl::Status damage() const;

  // After `error`, the database takes no flush and no commit.
  void Spend(const absl::Status& error);
  absl::Status CheckFlush() const;
  // A compaction that has found no room fails only the next flush.
  absl::Status CheckCommit() const { return is_spent_ ? CheckFlush() : absl::OkStatus(); }

  // Removes the files of `dir` whose names begin with `prefix`; without a prefix, `dir` too. What
  // cannot be removed stays.
  void RemoveFiles(const std::string& dir, std::string_view prefix) const;

  // Runs after the database was closed, on the thread that let go last.
  void OnReleased(std::function<void()> released);

  uint64_t compacting_bytes() const { return compacting_bytes_; }

  // How the error of a failed operation names this database.
  std::string Describe(std::string_view what) const;

 private:
  class Listener;

  explicit RocksDb(const MvccOptions& options);
  absl::Status OpenDatabase(bool read_only);
  absl::Status CutTornManifest();
  absl::Status SyncDirectory(const std::string& dir);
  absl::Status SyncParent();
  rocksdb::DBOptions DatabaseOptions();
  rocksdb::ColumnFamilyOptions FamilyOptions(Family family) const;

  const MvccOptions options_;
  std::unique_ptr<RocksEnv> env_;
  const std::shared_ptr<Retention> retention_;
  std::atomic<uint64_t> compacting_bytes_{0};
  std::atomic<bool> is_spent_{false};
  std::atomic<bool> has_manifest_failed_{false};
  mutable OldestNeeded oldest_needed_;  // Compactions use it, so it outlives `db_`.
  std::shared_ptr<rocksdb::Cache> cache_;
  std::unique_ptr<rocksdb::DB> db_;
  std::array<rocksdb::ColumnFamilyHandle*, kFamilies> families_{};
  mutable Gaps key_gaps_{options_.gap_bytes};
  mutable Gaps attachment_gaps_{options_.gap_bytes};
  mutable std::mutex mutex_;
  mutable absl::Status damage_;     // under mutex_
  absl::Status failure_;            // under mutex_
  std::function<void()> released_;  // under mutex_
};

}  // namespace keelson::storage
