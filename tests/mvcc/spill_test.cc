// A delete that goes through files is atomic, whatever the disk does.
#include <gtest/gtest.h>

#include "base/try.h"
#include "tests/mvcc/store_harness.h"

namespace keelson::storage {
namespace {

class SpilledDelete {
 public:
  static constexpr int kKeys = 100;

  explicit SpilledDelete(uint64_t seed = 1) : store(seed) {
    store.options().spill_bytes = 16 << 10;
    store.Open();
    store.PutMany("k", kKeys, std::string(300, 'v'));
    EXPECT_EQ(store.Flush(), absl::OkStatus());
    store.Put("k1", "held in memory");
  }

  absl::StatusOr<CommitResult> Run(uint64_t room = UINT64_MAX) {
    const auto batch = store->NewBatch();
    batch->HandOver(room);
    batch->SetStamp({.time_ms = 1000, .author = "ann"});
    batch->BeginRequest();
    const absl::Status deleted = batch->DeleteRange(KeyRange::Prefix("k")).status();
    if (deleted.ok()) {
      batch->EndRequest();
    } else {
      batch->AbortRequest();
    }
    KEELSON_TRY(batch->Prepare({raft::Term(1), store->applied().index.Next()}, {}));
    KEELSON_TRY(deleted);
    if (batch->needs_ingest()) KEELSON_TRY(batch->Ingest());
    EXPECT_LE(store->flushed_applied().value_or(raft::EntryId()).index, store->applied().index);
    return batch->Publish();
  }

  void ExpectAllOrNothing() {
    const bool is_done = store->revision() == kKeys + 3;
    EXPECT_EQ(store->key_count(), is_done ? 0 : kKeys);
    EXPECT_EQ(store->NewBatch()->Range(KeyRange::All())->size(), is_done ? 0 : kKeys);
    EXPECT_EQ(store.History(kKeys + 3).size(), is_done ? kKeys : 0);
    EXPECT_FALSE(*store.disk().Exists("/m/db/spill"));
  }

  StoreHarness store;
};

TEST(SpillTest, TheResultIsThatOfADeleteInMemoryWithRoomAndWithout) {
  SpilledDelete in_memory;
  EXPECT_FALSE(in_memory.Run(0)->spilled);
  for (const uint64_t room : {uint64_t{80'000}, UINT64_MAX}) {
    SpilledDelete one;
    const auto result = one.Run(room);
    ASSERT_TRUE(result.ok()) << result.status();
    EXPECT_TRUE(result->changes.empty());
    EXPECT_EQ(result->spilled.value_or(SpilledChanges()).totals.deletes, SpilledDelete::kKeys);
    EXPECT_EQ(one.store->unflushed_bytes() == 0, room == UINT64_MAX);
    EXPECT_EQ(one.store.Hash().hash, in_memory.store.Hash().hash);
    EXPECT_EQ(one.store->db_size(), in_memory.store->db_size());
    EXPECT_EQ(one.store->View()->StampOf(result->revision)->author, "ann");
    EXPECT_EQ(*one.store->GetNewest("k1"), nullptr);
    EXPECT_EQ(one.store->StartVerify(0, UINT64_MAX)->Run(), absl::OkStatus());
    one.ExpectAllOrNothing();
  }
}

TEST(SpillTest, OnlyTheDeletedKeysLeaveTheCache) {
  SpilledDelete one;
  one.store.Put("other", "value");
  for (const char* key : {"other", "k7"}) ASSERT_NE(one.store->GetNewest(key).value(), nullptr);
  ASSERT_TRUE(one.Run().value().spilled);
  EXPECT_NE(one.store->FindRecent("other"), nullptr);
  EXPECT_EQ(one.store->FindRecent("k7"), nullptr);
}

TEST(SpillTest, APowerLossAtAnyStepLeavesAllKeysOrNone) {
  bool succeeded = false;
  for (uint64_t steps = 0; !succeeded && !HasFailure(); ++steps) {
    SCOPED_TRACE(steps);
    SpilledDelete one(steps);
    one.store.disk().CutPowerAfter(steps);
    succeeded = one.Run().ok();
    one.store.PowerLoss(PowerLossMode::kRandom);
    one.ExpectAllOrNothing();
    EXPECT_TRUE(!succeeded || one.store->key_count() == 0);
  }
}

TEST(SpillTest, ADiskThatFillsAtAnyStepIsReportedAsFull) {
  bool succeeded = false;
  for (uint64_t capacity = 1000; !succeeded && !HasFailure(); capacity += 3000) {
    SCOPED_TRACE(capacity);
    SpilledDelete one;
    one.store.disk().SetCapacity(capacity);
    const absl::Status status = one.Run().status();
    succeeded = status.ok();
    EXPECT_TRUE(succeeded || absl::IsResourceExhausted(status)) << status;
    one.store.disk().SetCapacity(1 << 30);
    one.store.Open();
    one.ExpectAllOrNothing();
    EXPECT_EQ(one.store->key_count() == 0, succeeded);
  }
}

}  // namespace
}  // namespace keelson::storage
