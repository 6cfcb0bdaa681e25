// Keys that are overwritten again and again reach RocksDB once, before a flush. No reader can tell.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/mvcc/requests.h"
#include "tests/mvcc/store_harness.h"

namespace keelson::storage {
namespace {

using ::testing::ElementsAre;

std::vector<std::string> ValuesIn(const ReadView& view, int64_t revision = 0) {
  std::vector<std::string> values;
  const auto cursor = view.Range(KeyRange::All(), {revision, false}).value();
  for (const KeyValue& kv : ReadAll(*cursor, 2)) values.push_back(kv.value);
  return values;
}

// "a" is held back, and RocksDB has its first value only.
class HotKeysTest : public ::testing::Test {
 protected:
  HotKeysTest() {
    first_ = store_.Put("a", "1");
    store_.Put("b", "cold");
    store_.Put("a", "2");
    store_.Put("a", "3");
  }
  StoreHarness store_;
  int64_t first_ = 0;
};

TEST_F(HotKeysTest, OverwritingAddsToWhatIsUnflushedOnlyTheHistory) {
  const uint64_t before = store_->unflushed_bytes();
  for (int i = 0; i < 100; ++i) store_.Put("a", std::string(10'000, 'x'));
  EXPECT_NEAR(static_cast<double>(store_->unflushed_bytes() - before), 1'000'000, 20'000);
}

TEST_F(HotKeysTest, GetsRangesAndHistoryShowTheNewestValue) {
  EXPECT_EQ(store_.Value("a"), "3");
  EXPECT_THAT(ValuesIn(*store_->View()), ElementsAre("3", "cold"));
  EXPECT_THAT(ValuesIn(*store_->View(), first_), ElementsAre("1"));
  EXPECT_EQ(store_.History(first_).back().now->value, "3");
  EXPECT_EQ(store_->NewBatch()->Range(KeyRange::All()).value().front()->value, "3");
}

TEST_F(HotKeysTest, AViewKeepsItsValueOverWritesAndAFlush) {
  const ReadViewPtr view = store_->View();
  store_.Put("a", "4");
  EXPECT_THAT(ValuesIn(*store_->View()), ElementsAre("4", "cold"));
  store_.Settle();
  store_.Put("a", "5");
  EXPECT_THAT(ValuesIn(*view), ElementsAre("3", "cold"));
}

TEST_F(HotKeysTest, AGetSeesTheWriteOfAnotherThreadOnlyAfterItIsPublished) {
  auto batch = store_->NewBatch();
  batch->HandOver();
  batch->BeginRequest();
  ASSERT_TRUE(batch->Put("a", "4", 0).ok());
  batch->EndRequest();
  ASSERT_EQ(batch->Prepare(store_->applied(), std::nullopt), absl::OkStatus());
  EXPECT_EQ(store_->GetNewest("a").value()->value, "3");
  batch->Publish();
  batch.reset();
  EXPECT_EQ(store_->GetNewest("a").value()->value, "4");
}

TEST_F(HotKeysTest, AKeyThatAGetHasCachedFollowsLaterPutsAndDeletes) {
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  store_.PowerLoss();
  EXPECT_EQ(store_->GetNewest("b").value()->value, "cold");
  store_.Put("b", "warm");
  EXPECT_EQ(store_->GetNewest("b").value()->value, "warm");
  store_.DeleteRange(KeyRange::All());
  EXPECT_EQ(store_->GetNewest("b").value(), nullptr);
}

TEST_F(HotKeysTest, AFlushMakesTheNewestValueDurable) {
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  store_.PowerLoss();
  EXPECT_EQ(store_.Value("a"), "3");
}

TEST_F(HotKeysTest, AFlushDoesNotBringADeletedKeyBack) {
  store_.Delete("a");
  EXPECT_EQ(store_.Value("a"), "-");
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  store_.PowerLoss();
  EXPECT_EQ(store_.Value("a"), "-");
}

TEST_F(HotKeysTest, WhatIsWrittenAfterAFlushWasPreparedIsInThatFlush) {
  const ReadViewPtr before = store_->View();
  ASSERT_TRUE(store_->PrepareFlush().value());
  EXPECT_THAT(ValuesIn(*before), ElementsAre("3", "cold"));
  store_.Put("a", "4");
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  EXPECT_THAT(ValuesIn(*store_->View()), ElementsAre("4", "cold"));
}

TEST(HotKeysLimitTest, KeysBeyondTheLimitAreWrittenAtOnce) {
  StoreHarness store;
  store.options().held_keys = 10;
  store.Open();
  for (int i = 0; i < 2; ++i) store.PutMany("early", 10, "v");
  const uint64_t before = store->unflushed_bytes();
  for (int i = 0; i < 100; ++i) store.Put("late", std::string(10'000, 'x'));
  EXPECT_GT(store->unflushed_bytes() - before, 1'900'000U);
}

// RocksDB flushes by itself at a gigabyte, and would leave out what is held.
TEST(HotKeysLimitTest, NothingIsHeldOnceAnEighthOfAMemtableIsUnflushed) {
  StoreHarness store;
  for (int i = 0; i < 2; ++i) store.PutMany("k", 5000, "v");
  store.PutMany("large", 130, std::string(1 << 20, 'x'));
  store.PutMany("k", 5000, "w");
  EXPECT_TRUE(store->PrepareFlush().value()) << "so many keys would take several calls";
}

}  // namespace
}  // namespace keelson::storage
