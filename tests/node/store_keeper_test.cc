// No flush while a batch is open: it would make a part of an entry durable.
#include "server/node/store_keeper.h"

#include <gtest/gtest.h>

#include "tests/fakes/fakes.h"
#include "tests/mvcc/store_harness.h"

namespace keelson::server {
namespace {

class StoreKeeperTest : public ::testing::Test {
 protected:
  storage::StoreHarness store_;
  FakeRunner runner_{Runner::Lane::kStore};
  int flushed_ = 0;
  bool has_room_ = true;
  int spent_ = 0;
  StoreKeeper keeper_{[this]() -> storage::MvccStore& { return store_.store(); },
                      &runner_,
                      /*flush_after_bytes=*/100,
                      /*manual_background=*/true,
                      {.on_flushed = [this](raft::EntryId) { ++flushed_; },
                       .has_room = [this](uint64_t) { return has_room_; },
                       .on_spent = [this] { ++spent_; },
                       .on_failed = [](const absl::Status& status) { FAIL() << status; }}};
};

TEST_F(StoreKeeperTest, WhileHeldNothingIsFlushedAndNobodyIsToldThatItIsFree) {
  store_.PutMany("k", 100, "v");
  keeper_.Hold();
  bool flushed = false;
  bool free = false;
  keeper_.AfterApply();
  keeper_.FlushNow([&] { flushed = true; });
  keeper_.WhenFree([&] { free = true; });
  EXPECT_TRUE(keeper_.busy());
  EXPECT_EQ(runner_.waiting(), 0u);
  EXPECT_FALSE(free);
  keeper_.LetGo();
  EXPECT_TRUE(free);
  runner_.RunAll();
  EXPECT_TRUE(flushed);
  EXPECT_GE(flushed_, 1);
}

TEST_F(StoreKeeperTest, AJobThatRunsWhenTheStoreIsHeldStartsNoOther) {
  store_.PutMany("k", 100, "v");
  keeper_.AfterApply();
  EXPECT_EQ(runner_.waiting(), 1u);
  store_.PutMany("l", 100, "v");
  keeper_.Hold();
  bool flushed = false;
  keeper_.FlushNow([&] { flushed = true; });
  runner_.RunAll();
  EXPECT_EQ(flushed_, 1);
  EXPECT_FALSE(flushed);
  keeper_.LetGo();
  runner_.RunAll();
  EXPECT_TRUE(flushed);
}

TEST_F(StoreKeeperTest, HistoryIsDroppedAlthoughTheNextFlushIsAlwaysDue) {
  for (int i = 0; i < 20; ++i) store_.PutMany("k", 100, std::string(100, 'v'));
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  const uint64_t before = store_->disk_bytes();
  store_.Compact(store_->revision());
  keeper_.AfterCompaction();
  for (int job = 0; job < 4; ++job) {
    store_.Put("k", std::string(200, 'v'));
    keeper_.AfterApply();
    ASSERT_TRUE(runner_.RunOne());
  }
  EXPECT_LT(store_->disk_bytes(), before / 2);
}

TEST_F(StoreKeeperTest, WhatAFlushWritesCountsAsUnwrittenUntilItHasEnded) {
  store_.PutMany("k", 100, "v");
  const uint64_t before = keeper_.unwritten_bytes();
  EXPECT_FALSE(keeper_.flushes());
  keeper_.AfterApply();
  EXPECT_TRUE(keeper_.flushes());
  EXPECT_EQ(keeper_.unwritten_bytes(), before);
  store_.PutMany("l", 100, "v");
  const uint64_t with_later_ones = keeper_.unwritten_bytes();
  EXPECT_GT(with_later_ones, before);
  runner_.RunAll();
  EXPECT_EQ(keeper_.unwritten_bytes(), with_later_ones - before);
}

TEST_F(StoreKeeperTest, AFlushBeginsAtOnceAndTakesNoLaterWrite) {
  store_.PutMany("k", 5000, "first");
  store_.PutMany("k", 5000, "second");
  keeper_.AfterApply();
  EXPECT_EQ(runner_.waiting(), 1u);
  store_.PutMany("k", 2000, "third");
  runner_.RunAll();
  EXPECT_EQ(flushed_, 1);
  store_.PowerLoss();
  EXPECT_EQ(store_.Value("k0"), "second");
  EXPECT_EQ(store_.Value("k4999"), "second");
}

TEST_F(StoreKeeperTest, AFlushWithoutRoomWaitsUntilItIsTriedAgain) {
  store_.PutMany("k", 100, "v");
  has_room_ = false;
  keeper_.AfterApply();
  EXPECT_EQ(runner_.waiting(), 0u);
  has_room_ = true;
  keeper_.Retry();
  runner_.RunAll();
  EXPECT_EQ(flushed_, 1);
  EXPECT_EQ(spent_, 0);
}

TEST_F(StoreKeeperTest, AFlushThatFindsTheDiskFullSpendsTheStoreAndItsWaitersWaitForTheNextOne) {
  store_.PutMany("k", 100, std::string(1000, 'v'));
  store_.disk().SetCapacity(store_.disk().UsedBytes());
  bool flushed = false;
  keeper_.FlushNow([&] { flushed = true; });
  runner_.RunAll();
  EXPECT_EQ(spent_, 1);
  EXPECT_TRUE(keeper_.free_to_replace());
  store_.disk().SetCapacity(uint64_t{1} << 40);
  keeper_.Retry();
  EXPECT_EQ(runner_.waiting(), 0u) << "nothing runs on a spent store";
  keeper_.BeginReplacing();
  EXPECT_TRUE(keeper_.busy());
  store_.Open();  // what was flushed: nothing
  store_.Put("k", "again");
  keeper_.Replaced();
  EXPECT_FALSE(keeper_.spent());
  runner_.RunAll();
  EXPECT_TRUE(flushed);
}

}  // namespace
}  // namespace keelson::server
