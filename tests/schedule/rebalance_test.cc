#include "cluster/schedule/rebalance.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/schedule/random_cluster.h"

namespace keelson {
namespace {

using keelson::testing::ClusterMaker;
using schedule::Move;
using schedule::Rebalance;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Two hosts with all the containers, and an empty one.
ClusterMaker OneCameBackEmpty(const std::string& services) {
  ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Host("h2");
  cluster.Up("shop", services);
  cluster.Settle();
  cluster.Host("h3");
  return cluster;
}

TEST(RebalanceTest, AHostThatCameBackEmptyGetsReplicasAgain) {
  const ClusterMaker cluster = OneCameBackEmpty(R"({"web":{"image":"a","deploy":{"replicas":6}}})");
  const std::vector<Move> moves = Rebalance(cluster.view(), 10);
  ASSERT_THAT(moves, SizeIs(2));
  EXPECT_EQ(moves[0].to, "h3");
  EXPECT_EQ(moves[1].to, "h3");
  EXPECT_NE(moves[0].from, moves[1].from);
}

TEST(RebalanceTest, AHostThatCameBackEmptyGetsItsShareOfSingleContainers) {
  const ClusterMaker cluster = OneCameBackEmpty(
      R"({"a":{"image":"a"},"b":{"image":"a"},"c":{"image":"a"},"d":{"image":"a"},
          "e":{"image":"a"},"f":{"image":"a"}})");
  const std::vector<Move> moves = Rebalance(cluster.view(), 10);
  EXPECT_THAT(moves, SizeIs(2));
  for (const Move& move : moves) EXPECT_EQ(move.to, "h3") << move.reason;
}

TEST(RebalanceTest, ThereAreNoMoreMovesThanAskedFor) {
  const ClusterMaker cluster =
      OneCameBackEmpty(R"({"web":{"image":"a","deploy":{"replicas":12}}})");
  EXPECT_THAT(Rebalance(cluster.view(), 3), SizeIs(3));
  EXPECT_THAT(Rebalance(cluster.view(), 0), IsEmpty());
}

TEST(RebalanceTest, WhatKeepsDataOnItsHostStaysThere) {
  const ClusterMaker cluster = OneCameBackEmpty(
      R"({"a":{"image":"a","volumes":[{"type":"volume","target":"/d"}]},
          "b":{"image":"a","volumes":[{"type":"data","source":"x","target":"/d"}]},
          "c":{"image":"a","volumes":[{"type":"bind","source":"/srv","target":"/d"}]},
          "d":{"image":"a","volumes":[{"type":"volume","source":"v","target":"/d"}]}})");
  EXPECT_THAT(Rebalance(cluster.view(), 10), IsEmpty());
}

TEST(RebalanceTest, WhatHasToBeBesideAnotherStaysThere) {
  const ClusterMaker cluster = OneCameBackEmpty(
      R"({"a":{"image":"a"},"b":{"image":"a","network_mode":"service:a"},
          "c":{"image":"a","network_mode":"service:a"},"d":{"image":"a","pid":"service:a"}})");
  EXPECT_THAT(Rebalance(cluster.view(), 10), IsEmpty());
}

TEST(RebalanceTest, AnApplicationThatIsNotReadyIsLeftAlone) {
  ClusterMaker cluster = OneCameBackEmpty(R"({"web":{"image":"a","deploy":{"replicas":6}}})");
  cluster.Up("shop", R"({"web":{"image":"b","deploy":{"replicas":6}}})");
  EXPECT_THAT(Rebalance(cluster.view(), 10), IsEmpty());
  cluster.Step();
  EXPECT_THAT(Rebalance(cluster.view(), 10), IsEmpty());
}

TEST(RebalanceTest, NothingMovesToAHostThatDoesNotMeetItsConstraints) {
  const ClusterMaker cluster = OneCameBackEmpty(
      R"({"web":{"image":"a","deploy":{"replicas":6,
          "placement":{"constraints":["node.hostname != h3"]}}}})");
  EXPECT_THAT(Rebalance(cluster.view(), 10), IsEmpty());
}

TEST(RebalanceTest, SmallContainersMakeRoomForALargeOneThatWaits) {
  ClusterMaker cluster;
  for (const char* name : {"h1", "h2", "h3"}) cluster.Host(name);
  const std::string small = R"({"image":"a","deploy":{"resources":{"reservations":{"cpus":0.6}}}})";
  cluster.Up("small", absl::StrCat(R"({"a":)", small, R"(,"b":)", small, R"(,"c":)", small, "}"));
  cluster.Settle();
  cluster.Up("large", R"({"db":{"image":"a","deploy":{"resources":{"reservations":{"cpus":2}}}}})");
  cluster.Settle();
  ASSERT_THAT(cluster.HostsOf("db"), IsEmpty());
  const std::vector<Move> moves = Rebalance(cluster.view(), 10);
  ASSERT_THAT(moves, SizeIs(1));
  EXPECT_EQ(moves[0].reason, "frees capacity for large/db");
  EXPECT_THAT(Rebalance(cluster.view(), 0), IsEmpty());
}

TEST(RebalanceTest, NothingMovesForAContainerThatFitsNowhereAnyway) {
  ClusterMaker cluster = OneCameBackEmpty(R"({"web":{"image":"a"}})");
  cluster.Up("large", R"({"db":{"image":"a","deploy":{"resources":{"reservations":{"cpus":9}}}}})");
  cluster.Settle();
  EXPECT_THAT(Rebalance(cluster.view(), 10), IsEmpty());
}

// Whatever it says can be done, one move after the other, and then there is nothing left to do.
TEST(RebalanceTest, EachMoveIsPossibleAndTheyComeToAnEnd) {
  size_t all = 0;
  testing::WithSeeds(20, "RebalanceTest.*", [&all](uint64_t seed) {
    testing::RandomCluster cluster(seed);
    for (int turn = 0; turn < 80; ++turn) {
      cluster.Happen();
      cluster.Make(schedule::Schedule(cluster.view(), turn), 100);
      if (turn % 3 == 0) cluster.Obey();
    }
    size_t moves = 0;
    for (auto next = Rebalance(cluster.view(), 5); !next.empty();
         next = Rebalance(cluster.view(), 5)) {
      ASSERT_LE(next.size(), 5u);
      for (const Move& move : next) cluster.Carry(move);
      ASSERT_LT(moves += next.size(), 200u);
    }
    all += moves;
  });
  EXPECT_GT(all, 0u);
}

}  // namespace
}  // namespace keelson
