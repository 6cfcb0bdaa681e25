// Large values are written once, and their room comes back when nothing needs them any more.
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "absl/strings/str_cat.h"
#include "storage/mvcc/rocks_db.h"
#include "tests/mvcc/requests.h"
#include "tests/mvcc/store_harness.h"

namespace keelson::storage {
namespace {

class LargeValuesTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kBytes = 6000;
  static constexpr int kKeys = 200;

  LargeValuesTest() {
    store_.options().file_bytes = 1 << 20;
    store_.options().recent_bytes = 0;
    store_.options().spill_bytes = 4 * kBytes;
    store_.Open();
    store_.KeepLargeValuesApart();
  }

  // Compression cannot hide a second copy of it.
  static std::string ValueOf(int key, int round) {
    std::minstd_rand random(1 + key + kKeys * round);
    std::string value(kBytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random());
    return value;
  }
  static std::string KeyOf(int key) { return absl::StrCat("k", key); }

  // Writes the first `of_ten` of every ten keys, and returns the revision.
  int64_t Write(int round, int of_ten = 10) {
    for (int key = 0; key < kKeys; ++key) {
      if (key % 10 < of_ten) store_.Put(KeyOf(key), ValueOf(key, round));
    }
    store_.Settle();
    return store_->revision();
  }
  void CompactAll() {
    store_.Compact(store_.Put("small", "value"));
    store_.Settle();
  }
  CommitResult DeleteAllBesideTheLoop(uint64_t disk_room) {
    const auto batch = store_->NewBatch();
    batch->HandOver(disk_room);
    batch->BeginRequest();
    EXPECT_EQ(batch->DeleteRange(KeyRange::All()).value(), kKeys);
    batch->EndRequest();
    absl::Status status = batch->Prepare({raft::Term(1), store_->applied().index.Next()}, {});
    if (batch->needs_ingest()) status.Update(batch->Ingest());
    EXPECT_EQ(status, absl::OkStatus());
    return batch->Publish();
  }
  uint64_t values_on_disk() { return store_->disk_bytes() / kBytes; }
  uint64_t reads() {
    return store_.disk().counters().operations[static_cast<size_t>(DiskOp::kRead)];
  }

  StoreHarness store_;
};

TEST_F(LargeValuesTest, OverwritesAndCompactionsOfRocksDbDoNotWriteAValueAgain) {
  const uint64_t before = store_.disk().counters().bytes_written;
  const int64_t first = Write(0);
  for (int round = 1; round < 8; ++round) Write(round);
  EXPECT_LT(store_.disk().counters().bytes_written - before, kBytes * 8 * kKeys * 11 / 10);
  store_.PowerLoss();
  EXPECT_EQ(store_.Value("k7", first), ValueOf(7, 0));
  EXPECT_EQ(store_.Value("k7"), ValueOf(7, 7));
}

TEST_F(LargeValuesTest, AFlushCompressesTheValuesOnlyOnceTheStoreIsLarge) {
  const std::string value(kBytes, 'v');
  store_.PutMany("first/", kKeys, value);
  store_.Settle();
  EXPECT_GE(values_on_disk(), kKeys);
  store_.PutMany("later/", 5 * kKeys, value);
  store_.Settle();
  EXPECT_LT(values_on_disk(), 2 * kKeys);
  store_.PowerLoss();
  EXPECT_EQ(store_.Value("later/7"), value);
}

TEST_F(LargeValuesTest, ACompactionFreesTheOverwrittenValuesAndKeepsTheOthers) {
  Write(0);
  for (int round = 1; round < 4; ++round) Write(round, 9);
  CompactAll();
  EXPECT_LT(values_on_disk(), kKeys + 20);
  for (int key = 0; key < kKeys; ++key)
    ASSERT_EQ(store_.Value(KeyOf(key)), ValueOf(key, key % 10 < 9 ? 3 : 0)) << key;
}

TEST_F(LargeValuesTest, AViewKeepsTheValuesOfDeletedKeysUntilItEnds) {
  Write(0);
  ReadViewPtr view = store_->View();
  store_.DeleteRange(KeyRange::All());
  CompactAll();
  EXPECT_EQ(view->Get("k7").value()->value, ValueOf(7, 0));
  view = nullptr;
  store_.Settle();
  EXPECT_LT(values_on_disk(), 5);
}

TEST_F(LargeValuesTest, AViewFromBeforeTheFirstFlushDoesNotCostTheLiveValues) {
  for (int round = 0; round < 20; ++round) store_.Put("key", ValueOf(0, round));
  ReadViewPtr before_compaction = store_->View();
  store_.Compact(store_.Put("small", "value"));
  ReadViewPtr before_flush = store_->View();
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  before_compaction = nullptr;
  store_.Settle();
  before_flush = nullptr;
  store_.Settle();
  EXPECT_LT(values_on_disk(), 5);
  store_.PowerLoss();
  EXPECT_TRUE(store_.Value("key") == ValueOf(0, 19));
}

TEST_F(LargeValuesTest, AFewDeadValuesAreFreedOnlyWhenTheDiskIsFullAndTheRewriteFits) {
  Write(0);
  Write(1, 2);
  CompactAll();
  EXPECT_GE(values_on_disk(), kKeys + 40);
  store_->SetDiskRoom(kBytes, /*is_full=*/true);
  store_.Settle();
  EXPECT_GE(values_on_disk(), kKeys + 40);
  store_->SetDiskRoom(2 << 20, /*is_full=*/true);
  store_.Settle();
  EXPECT_LT(values_on_disk(), kKeys + 15);
}

TEST_F(LargeValuesTest, FilesWithoutALiveValueAreFreedWithoutAnyRoom) {
  Write(0);
  store_->SetDiskRoom(0, /*is_full=*/true);
  store_.DeleteRange(KeyRange::All());
  CompactAll();
  EXPECT_LT(values_on_disk(), 5);
}

TEST_F(LargeValuesTest, ACompressedFileIsRewrittenIntoLessRoomThanItsLiveValuesTakeInMemory) {
  store_.PutMany("k", 160, ValueOf(0, 0).substr(0, kBytes / 4).append(kBytes * 3 / 4, ' '));
  store_.Settle();
  store_.PutMany("k", 110, "small");
  CompactAll();
  const uint64_t compressed = values_on_disk();
  ASSERT_LT(compressed, 25);
  store_->SetDiskRoom(8 * kBytes, /*is_full=*/true);
  store_.PutMany("k", 150, "small");
  CompactAll();
  EXPECT_LT(values_on_disk() + 5, compressed);
}

TEST_F(LargeValuesTest, ARewriteWaitsIfTheLiveValuesCompressWorseThanTheDeadOnes) {
  store_.PutMany("blank", 120, std::string(kBytes, ' '));
  for (int key = 0; key < 30; ++key) store_.Put(KeyOf(key), ValueOf(key, 0));
  store_.Settle();
  store_->SetDiskRoom(2 << 20, /*is_full=*/true);
  store_.PutMany("blank", 30, "small");
  CompactAll();
  ASSERT_LT(values_on_disk(), 40);

  store_->SetDiskRoom(15 * kBytes, /*is_full=*/true);
  store_.Compact(store_.PutMany("blank", 120, "small"));
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  const uint64_t before = store_.disk().counters().bytes_written;
  ASSERT_EQ(store_->StartDropHistory()->Run(), absl::OkStatus());
  EXPECT_LT(store_.disk().counters().bytes_written - before, 15 * kBytes);
}

TEST_F(LargeValuesTest, AStoreThatOpensPausedRewritesValuesOnlyWhenItKnowsTheRoom) {
  Write(0);
  store_.Compact(Write(1, 8));
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  store_.options().compactions_paused = true;
  store_.Open();
  store_.Settle();
  EXPECT_GT(values_on_disk(), kKeys + 100);
  store_->SetDiskRoom(100 << 20, /*is_full=*/false);
  store_.Settle();
  EXPECT_LT(values_on_disk(), kKeys + 30);
}

// The clock of these tests stands still, so only the option can show it.
TEST_F(LargeValuesTest, RocksDbDoesNotRewriteValuesBecauseOfTheirAge) {
  store_.Close();
  const auto db = RocksDb::Open(store_.options(), /*read_only=*/false).value();
  EXPECT_EQ(db->db().GetOptions(db->family(kUndo)).periodic_compaction_seconds, 0);
}

TEST_F(LargeValuesTest, ARewriteThatFindsTheDiskFullSaysSo) {
  Write(0);
  Write(1, 2);
  CompactAll();
  store_.disk().SetCapacity(store_->disk_bytes());
  store_->SetDiskRoom(2 << 20, /*is_full=*/true);
  EXPECT_TRUE(absl::IsResourceExhausted(store_->StartDropHistory()->Run()));
}

TEST_F(LargeValuesTest, ALargeDeleteOnAFullDiskNeitherReadsNorHoldsNorWritesTheValues) {
  Write(0);
  store_.Open();
  const uint64_t before = reads();
  const CommitResult result = DeleteAllBesideTheLoop(/*disk_room=*/0);
  EXPECT_LT(reads() - before, kKeys / 4);
  EXPECT_LT(store_->unflushed_bytes(), kKeys * kBytes / 10);
  EXPECT_LT(store_->flush_bytes(), kKeys * kBytes / 10);
  EXPECT_EQ(result.spilled.value_or(SpilledChanges()).totals.deletes, kKeys);
  EXPECT_EQ(store_.History(result.revision).back().prev->value, ValueOf(99, 0));
}

TEST_F(LargeValuesTest, ALargeDeleteSpillsIntoLessRoomThanItsValuesTake) {
  Write(0);
  DeleteAllBesideTheLoop(kKeys * kBytes / 10);
  EXPECT_EQ(store_->unflushed_bytes(), 0);
}

TEST_F(LargeValuesTest, OneJobRewritesOnlyAFewFilesAndTheNextGoesOn) {
  for (int round = 0; round < 8; ++round) Write(round);
  store_.Compact(store_->revision());
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  ASSERT_EQ(store_->StartDropHistory()->Run(), absl::OkStatus());
  EXPECT_GT(values_on_disk(), 4 * kKeys);
  EXPECT_TRUE(store_->has_more_to_drop());
  store_.Settle();
  EXPECT_LT(values_on_disk(), kKeys + 30);
}

// The node pauses compactions while the disk has less room than that.
TEST_F(LargeValuesTest, ValuesDoNotCountAsInputOfTheNextCompaction) {
  Write(0);
  EXPECT_LT(store_->next_compaction_bytes(), store_->disk_bytes() / 10);
}

TEST_F(LargeValuesTest, AFlushLeavesOutValuesThatAreCompactedAlready) {
  for (int round = 0; round < 50; ++round) store_.Put("k", ValueOf(0, round));
  store_.Compact(store_->revision());
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  EXPECT_LT(values_on_disk(), 4);
  store_.PowerLoss();
  EXPECT_EQ(store_.Value("k"), ValueOf(0, 49));
}

TEST_F(LargeValuesTest, TheFilesOfManySmallFlushesAreMerged) {
  for (int key = 0; key < 100; ++key) {
    store_.Put(KeyOf(key), ValueOf(key, 0));
    CompactAll();
  }
  EXPECT_LT(store_.disk().List("/m/db")->size(), 40);
  for (int key = 0; key < 100; ++key) ASSERT_EQ(store_.Value(KeyOf(key)), ValueOf(key, 0));
}

TEST_F(LargeValuesTest, CountsAndListsOfKeysReadNoValue) {
  const int64_t first = Write(0);
  Write(1);
  store_.Open();
  const uint64_t before = reads();
  EXPECT_EQ(Finish(**store_->View()->CountAt(KeyRange::All(), first)), kKeys);
  std::vector<KeyValuePtr> keys;
  const auto cursor = store_->View()->Range(KeyRange::All(), {first, /*keys_only=*/true}).value();
  ASSERT_EQ(cursor->Next({0, 0, 0}, &keys), absl::OkStatus());
  EXPECT_EQ(keys.size(), kKeys);
  EXPECT_LT(reads() - before, kKeys / 4);
}

TEST_F(LargeValuesTest, TheHashDoesNotDependOnWhereTheValuesAre) {
  StoreHarness old_format;
  for (StoreHarness* const store : {&store_, &old_format}) {
    for (int round = 0; round < 3; ++round) store->PutMany("k", 10, ValueOf(0, round));
    store->Compact(15);
    store->Settle();
    store->Open();
  }
  EXPECT_EQ(store_.Hash().hash, old_format.Hash().hash);
  EXPECT_EQ(store_->db_size(), old_format->db_size());
}

TEST_F(LargeValuesTest, ADamagedValueIsReportedAsDamage) {
  store_.Put("k", ValueOf(0, 0));
  store_.Settle();
  std::vector<std::string> names = store_.disk().List("/m/db").value();
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(".sst"); });
  int damaged = 0;  // Only the file of the value is large enough to have this bit.
  for (const std::string& name : names)
    damaged += store_.disk().FlipBit("/m/db/" + name, kBytes * 7).ok() ? 1 : 0;
  ASSERT_EQ(damaged, 1);
  store_.Open();
  EXPECT_TRUE(absl::IsDataLoss(store_->View()->Get("k").status()));
  EXPECT_TRUE(absl::IsDataLoss(store_->damage()));
}

TEST_F(LargeValuesTest, APowerLossAtAnyStepOfARewriteLosesNoValue) {
  for (uint64_t steps = 0; !HasFailure(); ++steps) {
    SCOPED_TRACE(steps);
    StoreHarness store(steps);
    store.options().file_bytes = 1 << 20;
    store.Open();
    store.KeepLargeValuesApart();
    store.PutMany("k", 10, ValueOf(0, 0));
    store.Settle();
    store.Compact(store.PutMany("k", 9, "small"));
    ASSERT_EQ(store.Flush(), absl::OkStatus());
    store.disk().CutPowerAfter(steps);
    const bool has_ended = store->StartDropHistory()->Run().ok() && !store.disk().power_is_cut();
    store.PowerLoss(PowerLossMode::kRandom);
    store.Settle();
    EXPECT_EQ(store.Value("k9"), ValueOf(0, 0));
    EXPECT_LT(store->disk_bytes(), 5 * kBytes);
    if (has_ended) break;
  }
}

}  // namespace
}  // namespace keelson::storage
