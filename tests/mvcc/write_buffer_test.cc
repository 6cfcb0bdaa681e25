// No reader can tell what is in the write buffer and what is in the files.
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

class WriteBufferTest : public ::testing::Test {
 protected:
  WriteBufferTest() {
    first_ = store_.Put("a", "1");
    store_.Put("b", "cold");
    store_.Put("a", "2");
    store_.Put("a", "3");
  }
  StoreHarness store_;
  int64_t first_ = 0;
};

TEST_F(WriteBufferTest, ReadersShareOnePairThatOutlivesAnOverwrite) {
  const KeyValuePtr pair = store_->GetNewest("a").value();
  EXPECT_EQ(store_->View()->Get("a").value().get(), pair.get());
  EXPECT_EQ(store_.History(first_).back().now.get(), pair.get());
  store_.Put("a", "4");
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  EXPECT_EQ(pair->value, "3");
}

TEST(SharedPairTest, OwnsACopyOfItsKeyAndValue) {
  const KeyValue expected{"key", "value", 2, 3, 4, 5};
  KeyValue source = expected;
  const KeyValuePtr pair = SharePair(source);
  source.key[0] = source.value[0] = 'x';
  EXPECT_EQ(CopyPair(*pair), expected);
}

TEST_F(WriteBufferTest, OverwritingAddsToWhatIsUnflushedOnlyTheHistory) {
  const uint64_t before = store_->unflushed_bytes();
  for (int i = 0; i < 100; ++i) store_.Put("a", std::string(10'000, 'x'));
  EXPECT_NEAR(static_cast<double>(store_->unflushed_bytes() - before), 1'000'000, 20'000);
}

TEST_F(WriteBufferTest, GetsRangesAndHistoryShowTheNewestValue) {
  EXPECT_EQ(store_.Value("a"), "3");
  EXPECT_THAT(ValuesIn(*store_->View()), ElementsAre("3", "cold"));
  EXPECT_THAT(ValuesIn(*store_->View(), first_), ElementsAre("1"));
  EXPECT_EQ(store_.History(first_).back().now->value, "3");
  EXPECT_EQ(store_->NewBatch()->Range(KeyRange::All()).value().front()->value, "3");
}

TEST_F(WriteBufferTest, AViewKeepsItsValueOverWritesAndAFlush) {
  const ReadViewPtr view = store_->View();
  store_.Put("a", "4");
  EXPECT_THAT(ValuesIn(*store_->View()), ElementsAre("4", "cold"));
  store_.Settle();
  store_.Put("a", "5");
  EXPECT_THAT(ValuesIn(*view), ElementsAre("3", "cold"));
}

TEST_F(WriteBufferTest, AGetSeesTheWriteOfAnotherThreadOnlyAfterItIsPublished) {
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

TEST_F(WriteBufferTest, AKeyThatAGetHasCachedFollowsLaterPutsAndDeletes) {
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  store_.PowerLoss();
  EXPECT_EQ(store_->GetNewest("b").value()->value, "cold");
  store_.Put("b", "warm");
  EXPECT_EQ(store_->GetNewest("b").value()->value, "warm");
  store_.DeleteRange(KeyRange::All());
  EXPECT_EQ(store_->GetNewest("b").value(), nullptr);
}

TEST_F(WriteBufferTest, AFlushMakesTheNewestValueDurable) {
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  store_.PowerLoss();
  EXPECT_EQ(store_.Value("a"), "3");
}

TEST_F(WriteBufferTest, AFlushDoesNotBringADeletedKeyBack) {
  store_.Delete("a");
  EXPECT_EQ(store_.Value("a"), "-");
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  store_.PowerLoss();
  EXPECT_EQ(store_.Value("a"), "-");
}

TEST_F(WriteBufferTest, AViewFindsAKeyThatWasDeletedCompactedAndCreatedAgain) {
  const ReadViewPtr view = store_->View();
  store_.Compact(store_.Delete("a"));
  store_.Put("a", "again");
  for (int round = 0; round < 2; ++round, store_.Settle()) {
    EXPECT_THAT(ValuesIn(*view), ElementsAre("3", "cold"));
    EXPECT_EQ(view->Get("a").value()->value, "3");
  }
}

TEST_F(WriteBufferTest, ARangeMissesNothingWhenAFlushEndsInTheMiddleOfIt) {
  store_.PutMany("k", 100, "v");
  const auto flush = store_->StartFlush().value();
  int seen = 0;
  const auto count = [&](const KeyValueRef&) {
    if (++seen != 2) return;
    EXPECT_EQ(flush->Run(), absl::OkStatus());
  };
  ASSERT_TRUE(store_->View()->Range(KeyRange::All()).value()->Visit({0, 0, 0}, count).ok());
  EXPECT_EQ(seen, 102);
}

TEST_F(WriteBufferTest, AViewKeepsNoVersionInMemoryBeyondItsFlush) {
  const ReadViewPtr view = store_->View();
  ASSERT_EQ(store_.Flush(), absl::OkStatus());
  store_.Put("c", "later");
  EXPECT_EQ(store_->FindRecent("b"), nullptr) << "it was created and never used";
  EXPECT_EQ(view->Get("b").value()->value, "cold");
  EXPECT_NE(store_->FindRecent("b"), nullptr) << "the read of a view fills the cache";
}

TEST_F(WriteBufferTest, FlushedLargeValuesDoNotWaitInMemoryBehindManySmallOnes) {
  store_.PutMany("small", 5000, "v");
  for (const char* key : {"first", "second", "third"}) {
    ASSERT_EQ(store_.Flush(), absl::OkStatus());
    store_.Put(key, std::string(1 << 20, 'x'));
  }
  EXPECT_FALSE(store_->FindRecent("first"));
}

TEST_F(WriteBufferTest, OnlyTheOldestViewsLoseTheirLeasesWhenAllTogetherHoldTooMuch) {
  store_.Put("leased", "v", 7);
  std::vector<ReadViewPtr> views;
  for (int round = 0; round < 8; ++round) {
    auto batch = store_->NewBatch();
    batch->PutMeta("large", std::string(16 << 20, 'x'));
    ASSERT_TRUE(batch->Commit(store_->applied()).ok());
    batch = nullptr;
    views.push_back(store_->View());
    ASSERT_EQ(store_.Flush(), absl::OkStatus());
  }
  EXPECT_TRUE(absl::IsUnavailable(views[0]->LeaseKeys(7)->Visit({}, [](std::string_view) {})));
  EXPECT_THAT(ValuesIn(*views[0]), ElementsAre("3", "cold", "v"));
  EXPECT_THAT(KeysOfLease(*views[4], 7), ElementsAre("leased"));
}

}  // namespace
}  // namespace keelson::storage
