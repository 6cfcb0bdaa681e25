// The store and its disk: failures, damage, what start-up reads, sameness of runs.
#include <gtest/gtest.h>

#include <cerrno>
#include <filesystem>
#include <functional>
#include <map>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "storage/mvcc/codec.h"
#include "storage/mvcc/manifest_tail.h"
#include "storage/mvcc/rocks_db.h"
#include "storage/mvcc/rocks_fs.h"
#include "storage/mvcc/table_files.h"
#include "tests/mvcc/store_harness.h"

namespace keelson::storage {
namespace {

uint64_t Reads(StoreHarness& store) {
  return store.disk().counters().operations[static_cast<size_t>(DiskOp::kRead)];
}

TEST(MvccDiskTest, OpeningReadsNoMoreForManyKeysThanForFew) {
  uint64_t reads[2];
  for (int large = 0; large < 2; ++large) {
    StoreHarness store;
    store.options().file_bytes = 8 << 20;
    store.options().count_bucket_keys = 2048;
    store.Open();
    for (int i = 0; i < (large ? 40 : 1); ++i) {
      store.PutMany(absl::StrCat("k", i, "-"), 1000, "value");
    }
    ASSERT_EQ(store.Flush(), absl::OkStatus());
    store.Close();
    const uint64_t before = Reads(store);
    store.Open();
    EXPECT_EQ(store->key_count(), large ? 40000 : 1000);
    reads[large] = Reads(store) - before;
  }
  EXPECT_LE(reads[1], reads[0] + 3) << "40,000 keys against 1,000";
}

std::string ManifestOf(StoreHarness& store) {
  std::string name = *ReadFile(store.disk(), "/m/db/CURRENT", 100);
  name.pop_back();
  return "/m/db/" + name;
}

// Replaces a byte `from_end` bytes before the end.
void Damage(StoreHarness& store, const std::string& path, size_t from_end) {
  std::string bytes = *ReadFile(store.disk(), path, 1 << 20);
  bytes[bytes.size() - from_end] ^= 0x55;
  ASSERT_EQ(WriteFileDurably(store.disk(), path, bytes), absl::OkStatus());
}

// RocksDB refuses such a file.
TEST(MvccDiskTest, AManifestWhoseLastRecordIsTornIsOfTheStateBeforeIt) {
  StoreHarness store;
  store.Put("a", "first");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Put("a", "second");
  const uint64_t before = ReadFile(store.disk(), ManifestOf(store), 1 << 20)->size();
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  const std::string manifest = ManifestOf(store);
  store.Close();
  const uint64_t after = ReadFile(store.disk(), manifest, 1 << 20)->size();
  ASSERT_GT(after, before);
  Damage(store, manifest, after - before - 3);  // the first record of the last flush
  store.Open();
  EXPECT_EQ(store.Value("a"), "first");
  EXPECT_EQ(store->applied().index, raft::Index(1)) << "the log is replayed from there";
  store.Put("a", "second");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Open();
  EXPECT_EQ(store.Value("a"), "second");
}

TEST(MvccDiskTest, AManifestThatIsDamagedFarFromItsEndIsRefused) {
  StoreHarness store;
  for (int i = 0; i < 400; ++i) {
    store.Put("a", absl::StrCat(i));
    ASSERT_EQ(store.Flush(), absl::OkStatus());
  }
  const std::string manifest = ManifestOf(store);
  store.Close();
  const size_t size = ReadFile(store.disk(), manifest, 1 << 20)->size();
  ASSERT_GT(size, kManifestTail + 1000);
  Damage(store, manifest, size - 500);
  EXPECT_TRUE(absl::IsDataLoss(MvccStore::Open(store.options()).status()));
}

TEST(MvccDiskTest, AFlushOntoAFullDiskSaysSoAndALaterStartGoesOn) {
  StoreHarness store;
  store.Put("a", "flushed");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.PutMany("k", 100, std::string(1000, 'v'));
  store.disk().SetCapacity(store.disk().UsedBytes() + 2000);
  const absl::Status status = store.Flush();
  EXPECT_TRUE(absl::IsResourceExhausted(status)) << status;
  store.disk().SetCapacity(uint64_t{1} << 40);
  store.Open();
  EXPECT_EQ(store.Value("a"), "flushed");
  EXPECT_EQ(store->applied().index, raft::Index(1));
  store.Put("a", "later");
  EXPECT_EQ(store.Flush(), absl::OkStatus());
}

// As RocksDB's own file system says it.
TEST(MvccDiskTest, AUsedUpQuotaIsAFullDisk) {
  const auto flush = [](int error) {
    return FromRocks(rocksdb::Status::IOError("While appending to file: /d/db/000012.sst",
                                              std::generic_category().message(error)),
                     "flush");
  };
  EXPECT_TRUE(absl::IsResourceExhausted(flush(EDQUOT))) << flush(EDQUOT);
  EXPECT_TRUE(absl::IsDataLoss(flush(EIO))) << flush(EIO);
}

TEST(MvccDiskTest, AStoreSpentByAFullDiskStillReadsAndGivesACheckpointOfWhatIsFlushed) {
  StoreHarness store;
  store.Put("a", "flushed");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.PutMany("k", 100, std::string(1000, 'v'));
  store.disk().SetCapacity(store.disk().UsedBytes() + 2000);
  ASSERT_TRUE(absl::IsResourceExhausted(store.Flush()));
  {
    auto batch = store->NewBatch();
    batch->BeginRequest();
    ASSERT_TRUE(batch->Put("late", "x", 0).ok());
    batch->EndRequest();
    EXPECT_TRUE(absl::IsResourceExhausted(
        batch->Commit({raft::Term(1), raft::Index(900)}, std::nullopt).status()));
  }
  EXPECT_EQ(store.Value("k7"), std::string(1000, 'v'));
  EXPECT_EQ(store.Value("late"), "-") << "a failed commit changes nothing";
  store.disk().SetCapacity(uint64_t{1} << 40);
  auto job = store->StartCheckpoint("/m/copy");
  ASSERT_EQ(job->Run(), absl::OkStatus());
  MvccOptions options = store.options();
  options.dir = "/m/copy";
  options.must_exist = true;
  auto copy = MvccStore::Open(options);
  ASSERT_TRUE(copy.ok()) << copy.status();
  EXPECT_EQ((*copy)->applied().index, raft::Index(1));
  EXPECT_EQ(store.Value("k7"), std::string(1000, 'v')) << "the old one reads on beside it";
}

TEST(MvccDiskTest, ACheckpointOpensAlthoughTheManifestAndItsSuccessorCouldNotBeWritten) {
  StoreHarness store;
  store.Put("kept", "former");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Compact(store.Put("kept", "x"));
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Put("later", "x");
  store.disk().FailNth(DiskOp::kWrite, 1, "MANIFEST");
  ASSERT_NE(store.Flush(), absl::OkStatus());
  store.disk().FailNth(DiskOp::kWrite, 1, "MANIFEST");
  (void)store->StartDropHistory()->Run();
  ASSERT_EQ(store.disk().counters().injected_errors[static_cast<size_t>(DiskOp::kWrite)], 2u);
  ASSERT_EQ(store->StartCheckpoint("/m/copy")->Run(), absl::OkStatus());
  store.options().dir = "/m/copy";
  store.options().must_exist = true;
  ASSERT_TRUE(MvccStore::Open(store.options()).ok());
  store.Open();
  EXPECT_EQ(store.Value("kept"), "x");
}

// A store with two compactions' worth of overwritten keys.
void MakeWorkForCompactions(StoreHarness& store) {
  store.options().file_bytes = 1 << 20;  // Each flush makes one file for each family.
  store.options().compact_at_l0_files = 2;
  store.Open();
  for (int i = 0; i < 4; ++i) {
    store.PutMany("k", 300, std::string(300, static_cast<char>('a' + i)));
    ASSERT_EQ(store.Flush(), absl::OkStatus());
  }
}

TEST(MvccDiskTest, ACompactionOntoAFullDiskShowsInTheNextFlushAndALaterStartGoesOn) {
  StoreHarness store;
  MakeWorkForCompactions(store);
  store.disk().SetCapacity(store.disk().UsedBytes() + 2000);
  auto job = store->StartCompaction();
  ASSERT_NE(job, nullptr);
  (void)job->Run();
  job = nullptr;
  EXPECT_EQ(store.Value("k7"), std::string(300, 'd'));
  store.disk().SetCapacity(uint64_t{1} << 40);
  store.Put("later", "x");
  EXPECT_TRUE(absl::IsResourceExhausted(store.Flush()));
  store.Open();
  EXPECT_EQ(store.Value("k7"), std::string(300, 'd'));
  EXPECT_EQ(store.Value("later"), "-") << "it was not flushed";
  store.Put("later", "y");
  store.Settle();
  EXPECT_EQ(store.Value("later"), "y");
}

TEST(MvccDiskTest, NoCompactionBeginsWhileTheyArePaused) {
  StoreHarness store;
  MakeWorkForCompactions(store);
  store->PauseCompactions(true);
  EXPECT_EQ(store->StartCompaction(), nullptr);
  store.Put("more", "x");
  EXPECT_EQ(store.Flush(), absl::OkStatus()) << "flushes go on";
  EXPECT_EQ(store->StartCompaction(), nullptr);
  store->PauseCompactions(false);
  EXPECT_NE(store->StartCompaction(), nullptr);
}

TEST(MvccDiskTest, AStoreOpenedWithCompactionsPausedKeepsThoseThatAreDueForLater) {
  StoreHarness store;
  MakeWorkForCompactions(store);
  store.options().compactions_paused = true;
  store.Open();
  EXPECT_EQ(store->StartCompaction(), nullptr);
  store->PauseCompactions(false);
  EXPECT_NE(store->StartCompaction(), nullptr);
}

// Does something once, when the next table file is begun: in the middle of a job.
class InterruptedDisk : public FaultyFileSystem {
 public:
  InterruptedDisk() : FaultyFileSystem([] { return uint64_t{1}; }) {}
  void AtNextTable(std::function<void()> act) { act_ = std::move(act); }

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                             SyncMethod method) override {
    const bool begun = path.ends_with(".sst") && !Exists(path).value_or(true);
    if (begun && act_) std::exchange(act_, nullptr)();
    return FaultyFileSystem::Open(path, mode, method);
  }

 private:
  std::function<void()> act_;
};

TEST(MvccDiskTest, ADropOfHistoryThatMetARunningCompactionCanBeTakenUpAgain) {
  InterruptedDisk disk;
  ASSERT_EQ(disk.CreateDirectories("/m"), absl::OkStatus());
  StoreHarness store;
  store.options().fs = &disk;
  MakeWorkForCompactions(store);
  while (store->key_count() > 0) {
    disk.AtNextTable([&] {
      // Only the largest compaction is that of the keys.
      if (store->compacting_bytes() < store->next_compaction_bytes() / 2) return;
      store.Compact(store.DeleteRange(KeyRange::Prefix("k")));
      ASSERT_EQ(store.Flush(), absl::OkStatus());
      ASSERT_EQ(store->StartDropHistory()->Run(), absl::OkStatus());
    });
    const auto compaction = store->StartCompaction();
    ASSERT_NE(compaction, nullptr);
    ASSERT_EQ(compaction->Run(), absl::OkStatus());
  }
  const uint64_t before = store->disk_bytes();
  const auto again = store->StartDropHistory();
  ASSERT_NE(again, nullptr);
  ASSERT_EQ(again->Run(), absl::OkStatus());
  EXPECT_LT(store->disk_bytes(), before);
  EXPECT_EQ(store->StartDropHistory(), nullptr) << "nothing is left";
}

TEST(MvccDiskTest, AFailedSyncFailsTheFlushAndEverythingAfterIt) {
  StoreHarness store;
  store.Put("a", "flushed");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Put("a", "lost");
  store.disk().FailNth(DiskOp::kSync, 1);
  EXPECT_TRUE(absl::IsDataLoss(store.Flush()));
  auto batch = store->NewBatch();
  EXPECT_TRUE(absl::IsDataLoss(batch->Commit({raft::Term(1), raft::Index(9)}).status()));
  batch = nullptr;
  EXPECT_EQ(store->flushed_applied()->index, raft::Index(1));
  store.PowerLoss(PowerLossMode::kRandom);
  EXPECT_EQ(store.Value("a"), "flushed");
}

TEST(MvccDiskTest, AFlippedBitInATableIsNoticedWhenItIsRead) {
  StoreHarness store;
  store.options().block_cache_bytes = 1 << 10;
  store.Open();
  store.PutMany("k", 500, "valuevaluevalue");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Close();
  const std::vector<std::string> names = store.disk().List("/m/db").value();
  for (const std::string& name : names) {
    if (!absl::EndsWith(name, ".sst")) continue;
    ASSERT_EQ(store.disk().FlipBit("/m/db/" + name, 8 * 300), absl::OkStatus());
  }
  auto opened = MvccStore::Open(store.options());
  if (!opened.ok()) {
    EXPECT_TRUE(absl::IsDataLoss(opened.status())) << opened.status();
    return;
  }
  auto cursor = (*opened)->View()->Range(KeyRange::All());
  std::vector<KeyValuePtr> pairs;
  absl::Status status = (*cursor)->Next({0, 0, 0}, &pairs);
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
}

TEST(MvccDiskTest, ANewerFormatIsRefusedWithAdvice) {
  StoreHarness store;
  store.Close();
  {
    auto db = RocksDb::Open(store.options(), /*read_only=*/false);
    ASSERT_TRUE(db.ok()) << db.status();
    std::string state = EncodeState({});
    state[0] = static_cast<char>(kFormatVersion + 1);
    TableFiles files(db->get(), store.options().dir);
    ASSERT_TRUE(files.Write(kMeta, [&](RecordSink sink) { return sink(kStateKey, state); }).ok());
    ASSERT_EQ(files.Ingest(), absl::OkStatus());
  }
  auto opened = MvccStore::Open(store.options());
  EXPECT_TRUE(absl::IsFailedPrecondition(opened.status())) << opened.status();
  EXPECT_TRUE(absl::StrContains(opened.status().message(), "newer version"));
}

TEST(MvccDiskTest, AMissingStoreIsNotCreatedWhereItMustExist) {
  StoreHarness store;
  MvccOptions options = store.options();
  options.dir = "/m/other";
  options.must_exist = true;
  EXPECT_TRUE(absl::IsNotFound(MvccStore::Open(options).status()));
}

TEST(MvccDiskTest, TheSummaryOfADirectoryIsItsFlushedState) {
  StoreHarness store;
  store.Put("a", "1");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Put("a", "2");
  auto job = store->StartCheckpoint("/m/checkpoint");
  ASSERT_EQ(job->Run(), absl::OkStatus());
  auto summary = ReadStoreSummary(&store.disk(), "/m/checkpoint");
  ASSERT_TRUE(summary.ok()) << summary.status();
  EXPECT_EQ(summary->applied.index, raft::Index(1));
  EXPECT_EQ(summary->revision, 2);
}

// One run of flushes, compactions and removals; what it left on the disk and how it got there.
struct Trace {
  std::map<std::string, uint64_t> sizes;
  DiskCounters counters;
};

Trace RunOnce() {
  StoreHarness store;
  store.options().compact_at_l0_files = 2;
  store.Open();
  std::mt19937_64 random(3);
  for (int round = 0; round < 12; ++round) {
    for (int i = 0; i < 150; ++i) {
      store.Put(absl::StrCat("k", random() % 200), std::string(random() % 300, 'v'));
    }
    store.DeleteRange(KeyRange::Prefix(absl::StrCat("k", round)));
    if (round % 3 == 2) store.Compact(store->revision() - 50);
    store.Settle();
  }
  store.Open();
  Trace trace;
  trace.counters = store.disk().counters();
  const std::vector<std::string> names = store.disk().List("/m/db").value();
  for (const std::string& name : names) {
    auto file = store.disk().Open("/m/db/" + name, OpenMode::kReadOnly);
    trace.sizes[name] = *(*file)->Size();
  }
  return trace;
}

size_t Threads() {
  size_t count = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/task")) {
    count += entry.exists() ? 1 : 0;
  }
  return count;
}

TEST(MvccDiskTest, WithManualBackgroundTwoRunsDoTheSameToTheDiskAndStartNoThread) {
  const size_t before = Threads();
  const Trace one = RunOnce();
  const Trace other = RunOnce();
  EXPECT_LE(Threads(), before + 1) << "RocksDB's idle timer thread at most";
  EXPECT_EQ(one.sizes, other.sizes);
  EXPECT_EQ(one.counters.operations, other.counters.operations);
  EXPECT_EQ(one.counters.bytes_written, other.counters.bytes_written);
}

}  // namespace
}  // namespace keelson::storage
