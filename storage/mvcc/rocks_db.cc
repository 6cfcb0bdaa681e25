#include "storage/mvcc/rocks_db.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/try.h"
#include "rocksdb/cache.h"
#include "rocksdb/file_system.h"
#include "rocksdb/version.h"
#include "storage/mvcc/checkpoint_mend.h"
#include "storage/mvcc/manifest_tail.h"
#include "storage/mvcc/memory_metadata_fs.h"
#include "storage/mvcc/rocks_fs.h"
#include "storage/mvcc/table_guard.h"

namespace keelson::storage {
namespace {

constexpr const char* kNames[kFamilies] = {"default", "latest", "undo", "leases", "lease_keys"};
constexpr int kCacheShardBits = 2;
// Indexes, filters and blocks that were read twice may take this share of the block cache. Most
// other blocks are never read again, because the write buffer caches the versions from them.
constexpr double kProtectedCacheShare = 0.9;

std::shared_ptr<rocksdb::FileSystem> DiskOf(const MvccOptions& options) {
  return options.fs != nullptr ? MakeRocksFileSystem(options.fs) : rocksdb::FileSystem::Default();
}

}  // namespace

RocksDb::RocksDb(const MvccOptions& options)
    : options_(options),
      retention_(std::make_shared<Retention>()),
      cache_(rocksdb::NewLRUCache(options.block_cache_bytes, kCacheShardBits,
                                  /*strict_capacity_limit=*/false, kProtectedCacheShare)) {}

RocksDb::~RocksDb() {
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    if (family != nullptr) db_->DestroyColumnFamilyHandle(family);
  }
  db_.reset();
  std::function<void()> released;
  {
    const std::lock_guard lock(mutex_);
    released = std::move(released_);
  }
  if (released) released();
}

absl::StatusOr<std::shared_ptr<RocksDb>> RocksDb::Open(const MvccOptions& options, bool read_only) {
  std::shared_ptr<RocksDb> result(new RocksDb(options));
  std::shared_ptr<rocksdb::FileSystem> fs =
      GuardTables(DiskOf(options), &result->has_manifest_failed_);
  if (options.metadata_in_memory) {
    auto overlay = MakeMemoryMetadataFileSystem(fs, options.dir);
    if (!overlay.ok()) return overlay.status();
    fs = *std::move(overlay);
  }
  result->env_ = std::make_unique<RocksEnv>(std::move(fs), options.manual_background);
  result->env_->PauseCompactions(options.compactions_paused);
  std::vector<std::string> names;
  if (!read_only) result->env_->GetChildren(options.dir, &names).PermitUncheckedError();
  KEELSON_TRY(result->OpenDatabase(read_only));
  // Each start makes an empty log, which only the flush of a memtable would remove.
  for (const std::string& name : names) {
    if (name.ends_with(".log"))
      result->env_->DeleteFile(JoinPath(options.dir, name)).PermitUncheckedError();
  }
  return result;
}

absl::Status RocksDb::OpenDatabase(bool read_only) {
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  for (int i = 0; i < kFamilies; ++i) {
    descriptors.emplace_back(kNames[i], FamilyOptions(static_cast<Family>(i)));
  }
  if (!read_only) {
    if (absl::Status status = CutTornManifest(); !status.ok()) return status;
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
#if ROCKSDB_MAJOR >= 10
  std::unique_ptr<rocksdb::DB> db;
#else
  rocksdb::DB* db = nullptr;
#endif
  rocksdb::DBOptions db_options = DatabaseOptions();
  const rocksdb::Status status =
      read_only ? rocksdb::DB::OpenForReadOnly(db_options, options_.dir, descriptors, &handles, &db)
                : rocksdb::DB::Open(db_options, options_.dir, descriptors, &handles, &db);
  if (status.IsInvalidArgument() && options_.must_exist) {
    return absl::NotFoundError(absl::StrCat("no store in ", options_.dir, ": ", status.ToString()));
  }
  if (!status.ok()) return FromRocks(status, Describe("open"));
  db_ = std::unique_ptr<rocksdb::DB>(std::exchange(db, nullptr));
  if (!options_.manual_background) {
    // Compactions give way to everything else on a small machine.
    env_->LowerThreadPoolCPUPriority(rocksdb::Env::LOW, rocksdb::CpuPriority::kLow)
        .PermitUncheckedError();
    env_->LowerThreadPoolIOPriority(rocksdb::Env::LOW);
  }
  KEELSON_CHECK(handles.size() == kFamilies, "every column family has a handle");
  for (int i = 0; i < kFamilies; ++i) families_[i] = handles[i];
  return read_only ? absl::OkStatus() : SyncParent();
}

// See manifest_tail.h. What can't be read here RocksDB is left to complain of.
absl::Status RocksDb::CutTornManifest() {
  std::string name;
  if (!ReadCurrent(env_.get(), options_.dir, &name).ok()) return absl::OkStatus();
  const std::string path = absl::StrCat(options_.dir, "/", name);
  std::string manifest;
  if (!rocksdb::ReadFileToString(env_.get(), path, &manifest).ok()) return absl::OkStatus();
  const std::optional<size_t> sound = TornManifestTail(manifest);
  if (!sound) return absl::OkStatus();
  manifest.resize(*sound);
  // Of a name that RocksDB removes if this is cut off.
  const std::string copy = options_.dir + "/000000.dbtmp";
  rocksdb::Status status = rocksdb::WriteStringToFile(env_.get(), manifest, copy, true);
  if (status.ok()) status = env_->RenameFile(copy, path);
  if (!status.ok()) return FromRocks(status, Describe("cut a torn manifest"));
  return SyncDirectory(options_.dir);
}

absl::Status RocksDb::SyncDirectory(const std::string& dir) {
  std::unique_ptr<rocksdb::FSDirectory> directory;
  rocksdb::IOStatus status =
      env_->GetFileSystem()->NewDirectory(dir, {}, &directory, /*dbg=*/nullptr);
  if (status.ok()) status = directory->Fsync({}, /*dbg=*/nullptr);
  return FromRocks(status, Describe("sync the directory " + dir));
}

// RocksDB syncs the names in its directory, not the name of the directory.
absl::Status RocksDb::SyncParent() {
  const size_t slash = options_.dir.find_last_of('/');
  std::string parent = slash == std::string::npos ? "." : options_.dir.substr(0, slash);
  return SyncDirectory(parent.empty() ? "/" : parent);
}

std::vector<rocksdb::ColumnFamilyHandle*> RocksDb::families() const {
  return {families_.begin(), families_.end()};
}

absl::StatusOr<std::optional<std::string>> RocksDb::Get(Family family, std::string_view key,
                                                        const rocksdb::Snapshot* snapshot) const {
  rocksdb::ReadOptions read = NewReadOptions();
  read.snapshot = snapshot;
  std::string value;
  const rocksdb::Status status = db_->Get(read, families_[family], ToSlice(key), &value);
  if (status.IsNotFound()) return std::nullopt;
  if (!status.ok()) return CheckRead(status, "read");
  return value;
}

// RocksDB aborts where a running compaction is in the way. A file that is gone meanwhile went
// through the filter already.
void RocksDb::CompactFiles(Family family, const std::vector<std::string>& files, int to_level) {
  // A view from before the first flush holds a snapshot with the sequence number 0. Before 9.10,
  // RocksDB then drops every record with that number, which all history and large values have.
  uint64_t oldest_snapshot = 0;
  db_->GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &oldest_snapshot);
  if (family == kUndo && oldest_snapshot == 0) return retention_->NoteLeftOver();

  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kLZ4Compression;
  options.output_file_size_limit = options_.file_bytes;
  options.max_subcompactions = 1;
  if (db_->CompactFiles(options, families_[family], files, to_level).IsAborted())
    retention_->NoteLeftOver();
}

SnapshotPtr RocksDb::Snapshot() {
  const rocksdb::Snapshot* const snapshot = db_->GetSnapshot();
  KEELSON_CHECK(snapshot != nullptr, "the database supports snapshots");
  return {snapshot,
          [self = shared_from_this()](const auto* own) { self->db_->ReleaseSnapshot(own); }};
}

// A missing table file is DataLoss, too: apply would take NotFound for the result of a request.
absl::Status RocksDb::CheckRead(const rocksdb::Status& status, std::string_view what) const {
  if (status.ok()) return absl::OkStatus();
  if (!status.IsCorruption() && !status.IsPathNotFound()) return FromRocks(status, Describe(what));
  absl::Status damage = absl::DataLossError(absl::StrCat(Describe(what), ": ", status.ToString()));
  const std::lock_guard lock(mutex_);
  damage_.Update(damage);
  return damage;
}

absl::Status RocksDb::damage() const {
  const std::lock_guard lock(mutex_);
  return damage_;
}

void RocksDb::Spend(const absl::Status& error) {
  const std::lock_guard lock(mutex_);
  failure_.Update(error);
  is_spent_ = true;
}

absl::Status RocksDb::CheckFlush() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

// The database's own file system deletes nothing if it was opened on a full disk.
void RocksDb::RemoveFiles(const std::string& dir, std::string_view prefix) const {
  const auto fs = DiskOf(options_);
  std::vector<std::string> names;
  if (!fs->GetChildren(dir, {}, &names, nullptr).ok()) return;
  for (const std::string& name : names) {
    if (name.starts_with(prefix))
      fs->DeleteFile(absl::StrCat(dir, "/", name), {}, nullptr).PermitUncheckedError();
  }
  if (prefix.empty()) fs->DeleteDir(dir, {}, nullptr).PermitUncheckedError();
}

void RocksDb::OnReleased(std::function<void()> released) {
  const std::lock_guard lock(mutex_);
  KEELSON_CHECK(!released_, "a database is released once");
  released_ = std::move(released);
}

std::string RocksDb::Describe(std::string_view what) const {
  return absl::StrCat("store ", options_.dir, ": ", std::string(what));
}

}  // namespace keelson::storage
