// What the store does in the background on a disk with little room.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

class LittleRoomTest : public ::testing::Test {
 protected:
  void SetUp() override {
    member().disk().SetCapacity(64 << 20);
    cluster_.WaitForLeader();
  }
  void TearDown() override { EXPECT_THAT(cluster_.fatals(), ::testing::IsEmpty()); }

  SimMember& member() { return cluster_.member(0); }
  bool Full() { return cluster_.node(0).RefusesGrowth(); }
  uint64_t StoreBytes() { return cluster_.node(0).store().disk_bytes(); }

  // 10,000 bytes each that do not compress. Every file gets keys from all over.
  void PutValues(int count) {
    for (int i = 0; i < count; ++i, ++written_) {
      std::string value(10'000, '\0');
      for (char& c : value) c = static_cast<char>(cluster_.world().dice().Below(256));
      const Outcome put = cluster_.Put(0, Key(written_), value);
      ASSERT_TRUE(put.ok()) << put.status;
    }
    cluster_.RunFor(std::chrono::seconds(1));
  }
  static std::string Key(int number) { return absl::StrCat("k/", number % 4, "/", number); }

  NodeCluster cluster_{1, NodeCluster::SmallOptions()};
  int written_ = 0;
};

// It would spend the store, and the next generation would open and begin it again.
TEST_F(LittleRoomTest, AStoreThatOpensBeginsNoCompactionThatHasNoRoom) {
  // A compaction is large only if the values lie in the records.
  member().next_options().thresholds.store.large_value_bytes = UINT64_MAX;
  member().next_options().thresholds.store.compact_at_l0_files = 4;
  member().Crash();
  ASSERT_TRUE(member().Start().ok());
  PutValues(200);
  member().disk().LeaveFree(1 << 20);
  cluster_.RunFor(std::chrono::seconds(1));
  PutValues(22);
  ASSERT_GE(cluster_.node(0).store().stall_risk().l0_files, 4) << "a compaction is due";
  member().Crash();
  ASSERT_TRUE(member().Start().ok());
  PutValues(1);
  EXPECT_EQ(member().disk().counters().full_errors, 0u);

  member().disk().LeaveFree(UINT64_MAX);
  EXPECT_TRUE(
      cluster_.RunUntil([&] { return cluster_.node(0).store().stall_risk().l0_files < 4; }));
}

TEST_F(LittleRoomTest, HistoryThatAReaderHeldAtItsCompactionGivesItsRoomBackAfterTheReader) {
  PutValues(100);
  for (int i = 0; i < written_; ++i) ASSERT_TRUE(cluster_.Delete(0, Key(i)).ok());
  cluster_.RunFor(std::chrono::seconds(1));
  member().disk().LeaveFree(10'000);
  ASSERT_TRUE(cluster_.RunUntil([&] { return Full(); }));
  storage::ReadViewPtr reader = cluster_.node(0).View();
  ASSERT_TRUE(cluster_.Compact(0, reader->revision()).ok());
  cluster_.RunFor(std::chrono::seconds(1));
  ASSERT_GT(StoreBytes(), 900'000u);

  reader = nullptr;
  EXPECT_TRUE(cluster_.RunUntil([&] { return !Full(); }));
  EXPECT_LT(StoreBytes(), 100'000u);
}

class HeldHistoryTest : public LittleRoomTest {
 protected:
  void DeleteAndCompactDuringARead() {
    PutValues(200);
    const storage::ReadViewPtr reader = cluster_.node(0).View();
    ASSERT_TRUE(cluster_.Delete(0, "k/", "k0").ok());
    ASSERT_TRUE(cluster_.Compact(0, cluster_.node(0).store().revision()).ok());
    cluster_.RunFor(std::chrono::seconds(30));
    ASSERT_GT(StoreBytes(), 2'000'000);
  }
  bool SpaceReturns() {
    return cluster_.RunUntil([this] { return StoreBytes() < 200'000; });
  }
};

TEST_F(HeldHistoryTest, ItsSpaceReturnsWhenTheReadEnds) {
  DeleteAndCompactDuringARead();
  EXPECT_TRUE(SpaceReturns()) << StoreBytes();
}

TEST_F(HeldHistoryTest, ItsSpaceReturnsAfterARestart) {
  DeleteAndCompactDuringARead();
  member().Crash();
  ASSERT_TRUE(member().Start().ok());
  EXPECT_TRUE(SpaceReturns()) << StoreBytes();
}

}  // namespace
}  // namespace keelson::testing
