// A flush is atomic, whatever the disk does.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/mvcc/store_harness.h"

namespace keelson::storage {
namespace {

// A store with files, and with unflushed records in every family.
class BeforeFlush {
 public:
  explicit BeforeFlush(uint64_t seed = 1) : store(seed) {
    store.PutMany("k", 100, "old");
    EXPECT_EQ(store.Flush(), absl::OkStatus());
    old_hash_ = store.Hash().hash;
    store.PutMany("k", 200, "new");
    store.KeepLargeValuesApart();
    store.Put("leased", std::string(store.options().large_value_bytes, 'v'), 7);
    const auto batch = store->NewBatch();
    batch->PutLease(7, "lease");
    batch->PutMeta("name", "value");
    EXPECT_TRUE(batch->Commit({raft::Term(1), kLast}).ok());
    new_hash_ = store.Hash().hash;
  }

  bool is_new() { return store->applied().index == kLast; }

  void ExpectAllOrNothing() {
    EXPECT_EQ(store.Hash().hash, is_new() ? new_hash_ : old_hash_);
    EXPECT_EQ(store.Value("k7"), is_new() ? "new" : "old");
    EXPECT_EQ(store->key_count(), is_new() ? 201 : 100);
    EXPECT_EQ(KeysOfLease(*store->View(), 7).size(), is_new() ? 1 : 0);
    EXPECT_EQ(store->NewBatch()->GetLease(7)->has_value(), is_new());
    EXPECT_EQ(store->GetMeta("name")->has_value(), is_new());
  }

  void ExpectSoundRestart() {
    store.Close();
    ASSERT_EQ(MvccStore::Open(store.options()).status(), absl::OkStatus());
    store.Open();
    ExpectAllOrNothing();
    EXPECT_THAT(*store.disk().List("/m/db"),
                ::testing::Each(::testing::Not(::testing::StartsWith("incoming"))));
    store.Put("k1", "later");
    EXPECT_EQ(store.Flush(), absl::OkStatus());
    EXPECT_EQ(store->StartVerify(0, UINT64_MAX)->Run(), absl::OkStatus());
  }

  StoreHarness store;

 private:
  static constexpr raft::Index kLast{9};
  uint32_t old_hash_ = 0;
  uint32_t new_hash_ = 0;
};

TEST(FlushTest, APowerLossAtAnyStepLeavesTheOldStateOrTheNew) {
  bool succeeded = false;
  for (uint64_t steps = 0; !succeeded && !HasFailure(); ++steps) {
    SCOPED_TRACE(steps);
    BeforeFlush one(steps);
    one.store.disk().CutPowerAfter(steps);
    succeeded = one.store.Flush().ok();
    one.store.PowerLoss(PowerLossMode::kRandom);
    EXPECT_TRUE(!succeeded || one.is_new());
    one.ExpectSoundRestart();
  }
}

TEST(FlushTest, ADiskThatFillsAtAnyStepIsReportedAsFullAndReadsGoOn) {
  bool succeeded = false;
  for (uint64_t room = 0; !succeeded && !HasFailure(); room += 150) {
    SCOPED_TRACE(room);
    BeforeFlush one;
    one.store.disk().SetCapacity(one.store.disk().UsedBytes() + room);
    const absl::Status status = one.store.Flush();
    succeeded = status.ok();
    EXPECT_TRUE(succeeded || absl::IsResourceExhausted(status)) << status;
    one.ExpectAllOrNothing();
    one.store.disk().SetCapacity(1 << 30);
    one.ExpectSoundRestart();
  }
}

// The last sync is that of the MANIFEST, whose record can be read afterwards.
TEST(FlushTest, TheStoreOpensAgainWhicheverReadWriteOrSyncHasFailed) {
  for (const DiskOp operation : {DiskOp::kRead, DiskOp::kWrite, DiskOp::kSync}) {
    for (uint64_t nth = 1; !HasFailure(); ++nth) {
      SCOPED_TRACE(nth);
      BeforeFlush one;
      one.store.disk().FailNth(operation, nth);
      const absl::Status status = one.store.Flush();
      if (one.store.disk().counters().injected_errors[static_cast<size_t>(operation)] == 0) break;
      EXPECT_TRUE(absl::IsDataLoss(status) || (status.ok() && operation == DiskOp::kRead))
          << status;
      one.ExpectSoundRestart();
    }
  }
}

TEST(FlushTest, ACommitThatHasFailedIsNeverFlushed) {
  StoreHarness store;
  store.options().block_cache_bytes = 1;
  store.Open();
  store.PutMany("k", 30, "v");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Put("unflushed", "v");
  auto batch = store->NewBatch();
  batch->BeginRequest();
  for (const char* key : {"x", "y", "z"}) ASSERT_TRUE(batch->Put(key, "splits a bucket", 0).ok());
  batch->EndRequest();
  store.disk().FailNth(DiskOp::kRead, 1);
  ASSERT_FALSE(batch->Commit({raft::Term(1), raft::Index(9)}).ok());
  batch = nullptr;
  EXPECT_FALSE(store.Flush().ok());
  store.Open();
  EXPECT_EQ(store->NewBatch()->Get("x").value(), nullptr);
}

TEST(FlushTest, HistoryIsNotWrittenASecondTime) {
  StoreHarness store;
  store.options().compact_at_l0_files = 100;
  store.Open();
  int compactions = 0;
  for (int flush = 0; flush < 20; ++flush) {
    store.Put("key", "value");
    ASSERT_EQ(store.Flush(), absl::OkStatus());
    for (; const auto job = store->StartCompaction(); ++compactions) ASSERT_TRUE(job->Run().ok());
  }
  EXPECT_LT(compactions, 10);
}

TEST(FlushTest, TheMemoryOfAFlushComesBackWithoutFurtherCommits) {
  StoreHarness store;
  store.options().recent_bytes = 0;
  store.Open();
  store.Put("key", "value");
  store->ReleaseFlushed();
  EXPECT_NE(store->FindRecent("key"), nullptr);
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store->ReleaseFlushed();
  EXPECT_EQ(store->FindRecent("key"), nullptr);
  EXPECT_EQ(store.Value("key"), "value");
}

TEST(FlushTest, RestartsLeaveNoFilesBehind) {
  BeforeFlush one;
  one.store.Open();
  const size_t files = one.store.disk().List("/m/db")->size();
  for (int i = 0; i < 5; ++i) one.store.Open();
  EXPECT_EQ(one.store.disk().List("/m/db")->size(), files);
}

TEST(FlushTest, ALeftoverLinkToATableIsNotOverwritten) {
  BeforeFlush one;
  const std::vector<std::string> names = one.store.disk().List("/m/db").value();
  int family = 0;
  for (const std::string& name : names) {
    if (!name.ends_with(".sst")) continue;
    const std::string link = "/m/db/incoming-" + std::to_string(family++) + "-0";
    ASSERT_EQ(one.store.disk().Link("/m/db/" + name, link), absl::OkStatus());
  }
  ASSERT_EQ(one.store.Flush(), absl::OkStatus());
  one.ExpectSoundRestart();
}

TEST(FlushTest, DamageThatAFlushMeetsInAnOlderTableIsReportedAsDamage) {
  StoreHarness store;
  store.options().block_cache_bytes = 1;
  store.Open();
  store.Put("a", "old");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Put("a", "new");
  const std::vector<std::string> names = store.disk().List("/m/db").value();
  for (const std::string& name : names) {
    if (!name.ends_with(".sst")) continue;
    ASSERT_EQ(store.disk().FlipBit("/m/db/" + name, 40), absl::OkStatus());
  }
  EXPECT_TRUE(absl::IsDataLoss(store.Flush()));
  EXPECT_THAT(std::string(store->damage().message()), ::testing::HasSubstr(".sst"));
  EXPECT_EQ(store.Value("a"), "new");
}

}  // namespace
}  // namespace keelson::storage
