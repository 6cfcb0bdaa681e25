// A read of the present does not pay for keys that were deleted. RocksDB counts its own work.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "rocksdb/perf_context.h"
#include "rocksdb/perf_level.h"
#include "tests/mvcc/requests.h"
#include "tests/mvcc/store_harness.h"

namespace keelson::storage {
namespace {

class FormerKeysTest : public ::testing::Test {
 protected:
  static constexpr int kFormer = 10'000;
  static constexpr int64_t kHolder = 7;
  static constexpr uint64_t kFew = kFormer / 10;

  FormerKeysTest() {
    store_.Put("lock/5", "v", kHolder);
    for (int i = 0; i < kFormer; ++i) ComeAndGo();
    EXPECT_EQ(store_.Flush(), absl::OkStatus());
  }

  void ComeAndGo() {
    const std::string key = absl::StrCat("lock/", random_());
    store_.Put(key, "v", kHolder);
    store_.Delete(key);
  }

  static uint64_t Comparisons(const std::function<void()>& read) {
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
    rocksdb::get_perf_context()->Reset();
    read();
    const uint64_t count = rocksdb::get_perf_context()->user_key_comparison_count;
    EXPECT_GT(count, 0u);
    return count;
  }

  size_t List(const ReadView& view) const { return ReadAll(**view.Range(range_), 100).size(); }

  uint64_t CostOfAllReads() {
    return Comparisons([this] {
      EXPECT_EQ(List(*store_->View()), 1u);
      EXPECT_EQ(*store_->View()->Count(range_), 1);
      EXPECT_EQ(KeysOfLease(*store_->View(), kHolder).size(), 1u);
      const auto batch = store_->NewBatch();
      EXPECT_EQ(batch->Range(range_)->size(), 1u);
      EXPECT_EQ(batch->LeaseKeys(kHolder)->size(), 1u);
    });
  }

  const KeyRange range_ = KeyRange::Prefix("lock/");
  std::mt19937_64 random_{1};
  StoreHarness store_;
};

TEST_F(FormerKeysTest, ReadsStayCheapWhileKeysComeAndGoAndAfterACompaction) {
  CostOfAllReads();
  for (int round = 0; round < 100; ++round) {
    ComeAndGo();
    ASSERT_LT(CostOfAllReads(), kFew) << round;
    if (round != 50) continue;
    store_.Compact(store_->revision());
    store_.Settle();
  }
}

TEST_F(FormerKeysTest, TheFirstRangeAfterARestartIsCheap) {
  store_.Open();
  EXPECT_LT(Comparisons([this] { EXPECT_EQ(List(*store_->View()), 1u); }), kFew);
}

TEST_F(FormerKeysTest, AViewCheaplyFindsAKeyThatWasDeletedAfterIt) {
  CostOfAllReads();
  const ReadViewPtr view = store_->View();
  store_.Delete("lock/5");
  EXPECT_LT(Comparisons([&] {
              EXPECT_EQ(List(*view), 1u);
              EXPECT_EQ(KeysOfLease(*view, kHolder).size(), 1u);
            }),
            kFew);
}

TEST_F(FormerKeysTest, TheReadOfAnOlderViewHidesNoNewerKey) {
  const ReadViewPtr view = store_->View();
  store_.Put("lock/3", "v", kHolder);
  EXPECT_EQ(List(*view), 1u);
  EXPECT_EQ(KeysOfLease(*view, kHolder).size(), 1u);
  EXPECT_EQ(List(*store_->View()), 2u);
  EXPECT_EQ(KeysOfLease(*store_->View(), kHolder).size(), 2u);
}

}  // namespace
}  // namespace keelson::storage
