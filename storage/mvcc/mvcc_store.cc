#include "storage/mvcc/mvcc_store.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/try.h"
#include "rocksdb/rate_limiter.h"
#include "storage/mvcc/jobs.h"
#include "storage/mvcc/mutants.h"
#include "storage/mvcc/spill.h"
#include "storage/mvcc/store_core.h"
#include "storage/mvcc/view_state.h"

namespace keelson::storage {
namespace {

// From here on reads pay for files that compactions have not reached.
constexpr int kManyL0Files = 12;

// On average, a value lives until clients have written the size of the store once more. In a store
// of so many full files, it outlasts many flushes.
constexpr uint64_t kFilesOfALargeStore = 4;

// How much faster disk work in the background may be while writers wait for it.
constexpr uint64_t kHurry = 4;
// How much slower it is if flushes are so far apart.
constexpr uint64_t kLeisure = 2;
constexpr uint64_t kLeisureMicros = 3'000'000;

absl::StatusOr<StoreState> ParseState(const RocksDb& db, const std::optional<std::string>& bytes) {
  StoreState state;
  if (!bytes) return state;
  uint32_t format = 0;
  if (DecodeState(*bytes, &state, &format)) return state;
  if (format > kFormatVersion) {
    return absl::FailedPreconditionError(
        db.Describe(absl::StrCat("written in format ", format, ", this program knows up to ",
                                 kFormatVersion, ": start a newer version")));
  }
  return absl::DataLossError(db.Describe("the state record is damaged"));
}

class StoreImpl : public MvccStore {
 public:
  explicit StoreImpl(std::shared_ptr<RocksDb> db) : core_(std::move(db)) {}
  ~StoreImpl() override { KEELSON_CHECK(!core_.batch_open, "batches end before their store"); }

  absl::Status Load() {
    auto bytes = db().Get(kMeta, kStateKey);
    if (!bytes.ok()) return bytes.status();
    absl::StatusOr<StoreState> state = ParseState(db(), *bytes);
    if (!state.ok()) return state.status();
    core_.state = *state;
    core_.undo_bytes_at_flush = state->undo_bytes;
    core_.ResetGaps(state->revision);
    Spill::RemoveFiles(db());
    TableFiles::RemoveLeftovers(db());
    auto configuration = db().Get(kMeta, kConfigurationKey);
    if (!configuration.ok()) return configuration.status();
    core_.configuration = configuration->value_or("");
    auto status = core_.counts.Load(RecordReader(core_.buffer.get()),
                                    core_.state.applied.index.value(), core_.state.revision);
    core_.key_count = core_.counts.total();
    return status;
  }

  raft::EntryId applied() const override { return core_.state.applied; }
  int64_t revision() const override { return core_.state.revision; }
  int64_t compact_revision() const override { return core_.state.compact_revision; }
  int64_t db_size() const override { return static_cast<int64_t>(core_.state.db_size()); }
  int64_t key_count() const override { return core_.key_count; }
  const std::string& configuration() const override { return core_.configuration; }

  absl::StatusOr<raft::EntryId> flushed_applied() const override {
    absl::StatusOr<StoreState> state = FlushedState();
    if (!state.ok()) return state.status();
    return state->applied;
  }

  absl::StatusOr<int64_t> flushed_compact_revision() const override {
    absl::StatusOr<StoreState> state = FlushedState();
    if (!state.ok()) return state.status();
    return state->compact_revision;
  }

  std::unique_ptr<ApplyBatch> NewBatch() override { return std::make_unique<ApplyBatch>(&core_); }

  ReadViewPtr View() override {
    if (core_.view == nullptr) {
      KEELSON_CHECK(!core_.handed_over, "a batch that is handed over left a view");
      core_.view = std::make_shared<ViewState>(core_);
    }
    return core_.view;
  }

  absl::StatusOr<KeyValuePtr> GetNewest(std::string_view key) override {
    KEELSON_TRY_VALUE(version, core_.reader().ReadLatest(key, RecordReader::Cache::kFill));
    return core_.reader().PairAt(std::move(version));
  }

  KeyValuePtr FindRecent(std::string_view key) override {
    std::optional<VersionPtr> version =
        core_.buffer->Find(key, {revision(), INT64_MAX}, /*counts_as_use=*/true);
    const bool counts = version && *version != nullptr && (*version)->mod_revision <= revision();
    return counts && !(*version)->lacks_value() ? PairOf(*std::move(version)) : nullptr;
  }

  absl::Status ForEachLease(
      const std::function<void(int64_t, std::string_view)>& visit) const override {
    const auto show = [&](std::string_view key, std::string_view record) -> absl::StatusOr<bool> {
      int64_t id = 0;
      if (!DecodeLeaseRecordKey(key, &id))
        return core_.reader().Damaged("a lease record is damaged");
      visit(id, record);
      return true;
    };
    return MergedScan(core_.reader(), kLeases, KeyRange::All()).Visit(show).status();
  }

  absl::StatusOr<std::optional<std::string>> GetMeta(std::string_view name) const override {
    return core_.reader().Get(kMeta, std::string(kBlobPrefix).append(name));
  }

  absl::Status ForEachMeta(
      std::string_view name_prefix,
      const std::function<void(std::string_view, std::string_view)>& visit) const override {
    const auto show = [&](std::string_view key, std::string_view value) {
      visit(key.substr(kBlobPrefix.size()), value);
      return true;
    };
    const KeyRange range = KeyRange::Prefix(std::string(kBlobPrefix).append(name_prefix));
    return MergedScan(core_.reader(), kMeta, range).Visit(show).status();
  }

  uint64_t unflushed_bytes() const override { return *core_.unflushed_bytes; }
  uint64_t flush_bytes() const override { return core_.flush_bytes; }
  absl::StatusOr<std::unique_ptr<BackgroundJob>> StartFlush() override;
  void ReleaseFlushed() override {
    constexpr size_t kKeys = 2048;  // about a millisecond
    if (!core_.batch_open && !core_.handed_over) core_.buffer->Release(kKeys);
  }
  std::unique_ptr<BackgroundJob> StartDropHistory() override;
  bool has_more_to_drop() const override { return values_->has_work(); }

  std::unique_ptr<BackgroundJob> StartCompaction() override {
    if (!db().env().HasCompactions()) return nullptr;
    return MakeCompactionJob(core_.db);
  }
  void PauseCompactions(bool paused) override { db().env().PauseCompactions(paused); }
  void SetDiskRoom(uint64_t free_bytes, bool is_full) override {
    values_->SetRoom(free_bytes, disk_bytes(), is_full);
  }

  std::unique_ptr<VerifyJob> StartVerify(uint64_t from, uint64_t max_bytes) override {
    return MakeVerifyJob(core_.db, from, max_bytes);
  }
  absl::Status damage() const override { return core_.db->damage(); }

  std::unique_ptr<BackgroundJob> StartCheckpoint(const std::string& dir) override {
    return MakeCheckpointJob(core_.db, dir);
  }

  StallRisk stall_risk() const override {
    StallRisk risk;
    for (rocksdb::ColumnFamilyHandle* family : db().families()) {
      std::string files;
      int count = 0;
      const bool known =
          db().db().GetProperty(family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0",
                                &files) &&
          absl::SimpleAtoi(files, &count);
      if (known) risk.l0_files = std::max(risk.l0_files, count);
    }
    risk.writes_would_stall = risk.l0_files >= kManyL0Files;
    return risk;
  }

  uint64_t compacting_bytes() const override { return db().compacting_bytes(); }

  uint64_t next_compaction_bytes() const override {
    uint64_t most = 0;
    for (rocksdb::ColumnFamilyHandle* family : db().families()) {
      rocksdb::ColumnFamilyMetaData files;
      db().db().GetColumnFamilyMetaData(family, &files);
      uint64_t bytes = files.levels.empty() ? 0 : files.levels[0].size;
      // History and values are only appended to the last level, so nothing merges them.
      if (family == db().family(kUndo) && bytes == 0) continue;
      for (size_t level = 1; level < files.levels.size(); ++level) {
        if (files.levels[level].size == 0) continue;
        for (const rocksdb::SstFileMetaData& file : files.levels[level].files) {
          if (family != db().family(kUndo) || !IsValueKey(file.smallestkey)) bytes += file.size;
        }
        break;
      }
      most = std::max(most, bytes);
    }
    return most;
  }

  uint64_t disk_bytes() const override {
    uint64_t total = 0;
    for (rocksdb::ColumnFamilyHandle* family : db().families()) {
      uint64_t bytes = 0;
      db().db().GetIntProperty(family, rocksdb::DB::Properties::kTotalSstFilesSize, &bytes);
      total += bytes;
    }
    return total;
  }

  uint64_t open_views() const override { return db().retention().open_views(); }

  std::function<void()> StartFreeingCache() override {
    return [buffer = core_.buffer]() mutable { std::exchange(buffer, nullptr)->EndCache(); };
  }

  RocksDb& db() const { return *core_.db; }

 private:
  void SetPace(uint64_t unflushed);
  bool AdvanceBound();

  absl::StatusOr<StoreState> FlushedState() const {
    auto bytes = db().Get(kMeta, kStateKey);
    if (!bytes.ok()) return bytes.status();
    absl::StatusOr<StoreState> state = ParseState(db(), *bytes);
    // A batch that was ingested is durable before it is published.
    if (state.ok() && core_.handed_over && state->applied.index > applied().index)
      return core_.state;
    return state;
  }

  StoreCore core_;
  const std::shared_ptr<ValueCollector> values_ = std::make_shared<ValueCollector>(core_.db);
  uint64_t flushed_at_micros_ = 0;
  int64_t dropped_below_ = -1;  // the bound of the last StartDropHistory
};

absl::StatusOr<std::unique_ptr<BackgroundJob>> StoreImpl::StartFlush() {
  KEELSON_CHECK(!core_.batch_open, "a flush takes whole commits");
  // What was written and never published must not reach the files.
  if (unflushed_bytes() == 0 || core_.handed_over) return std::unique_ptr<BackgroundJob>();
  KEELSON_TRY(db().CheckCommit());
  core_.CompleteGeneration();
  const bool is_large = core_.state.live_bytes > kFilesOfALargeStore * db().options().file_bytes;
  core_.buffer->Freeze(is_large ? Longevity::kLong : Longevity::kShort);
  SetPace(unflushed_bytes());
  core_.NoteFlush();
  return MakeFlushJob(core_.buffer, db().retention().BoundOfFlush(compact_revision()));
}

// The rate limit spares the log's syncs while nobody waits for this work. It is lifted where much
// is unflushed, since writers wait for that, and where compactions fall behind.
void StoreImpl::SetPace(uint64_t unflushed) {
  const MvccOptions& options = db().options();
  const std::shared_ptr<rocksdb::RateLimiter> limiter = db().db().GetDBOptions().rate_limiter;
  if (limiter == nullptr) return;
  const uint64_t now = options.now_micros ? options.now_micros() : 0;
  const bool is_rare = now - std::exchange(flushed_at_micros_, now) > kLeisureMicros;
  uint64_t rate = options.background_bytes_per_second;
  if (unflushed > options.file_bytes || stall_risk().writes_would_stall) {
    rate *= kHurry;
  } else if (is_rare) {
    rate /= kLeisure;
  }
  limiter->SetBytesPerSecond(static_cast<int64_t>(rate));
}

// Returns whether there is history to drop.
bool StoreImpl::AdvanceBound() {
  const bool left_over = db().retention().TakeLeftOver();
  if (core_.state.compact_revision <= dropped_below_ && !left_over) return false;
  absl::StatusOr<int64_t> compacted = flushed_compact_revision();
  if (!compacted.ok()) return false;  // the disk's failure shows in the next flush
  if (kMutantDropBeforeFlush) compacted = core_.state.compact_revision;
  const int64_t bound = db().retention().Advance(*compacted);
  if (bound <= dropped_below_ && !left_over) return false;
  dropped_below_ = bound;
  return true;
}

std::unique_ptr<BackgroundJob> StoreImpl::StartDropHistory() {
  if (!AdvanceBound()) return values_->has_work() ? MakeDropValuesJob(values_) : nullptr;
  values_->WantSweep();
  return MakeDropHistoryJob(core_.db, dropped_below_, core_.unflushed_bytes, values_);
}

}  // namespace

absl::StatusOr<std::unique_ptr<MvccStore>> MvccStore::Open(const MvccOptions& options) {
  KEELSON_CHECK(!options.dir.empty(), "a store has a directory");
  absl::StatusOr<std::shared_ptr<RocksDb>> db = RocksDb::Open(options, /*read_only=*/false);
  if (!db.ok()) return db.status();
  auto store = std::make_unique<StoreImpl>(*std::move(db));
  absl::Status status = store->Load();
  if (!status.ok()) return status;
  return store;
}

void MvccStore::Retire(std::unique_ptr<MvccStore> store, std::function<void()> released) {
  static_cast<StoreImpl&>(*store).db().OnReleased(std::move(released));
}

absl::StatusOr<StoreSummary> ReadStoreSummary(FileSystem* fs, const std::string& dir) {
  MvccOptions options;
  options.fs = fs;
  options.dir = dir;
  options.manual_background = true;
  options.must_exist = true;
  options.block_cache_bytes = 1 << 20;
  absl::StatusOr<std::shared_ptr<RocksDb>> db = RocksDb::Open(options, /*read_only=*/true);
  if (!db.ok()) return db.status();
  auto bytes = (*db)->Get(kMeta, kStateKey);
  if (!bytes.ok()) return bytes.status();
  absl::StatusOr<StoreState> state = ParseState(**db, *bytes);
  if (!state.ok()) return state.status();
  auto configuration = (*db)->Get(kMeta, kConfigurationKey);
  if (!configuration.ok()) return configuration.status();
  CountIndex counts(options.count_bucket_keys);
  WriteBuffer nothing(*db);
  if (auto status =
          counts.Load(RecordReader(&nothing), state->applied.index.value(), state->revision);
      !status.ok()) {
    return status;
  }
  return StoreSummary{state->applied, state->revision, state->compact_revision,
                      configuration->value_or(""), counts.total()};
}

}  // namespace keelson::storage
