// The times of revisions when the members' clocks are wrong.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/keelson/history.pb.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

constexpr int64_t kTenYearsMs = int64_t{10} * 365 * 24 * 60 * 60 * 1000;

// Puts a key through `member`, and returns the time of the revision.
int64_t TimeOfPut(NodeCluster& cluster, size_t member) {
  EXPECT_TRUE(cluster.Put(member, "k", "v").ok());
  const auto view = cluster.node(member).View();
  return view->StampOf(view->revision()).value().time_ms;
}

TEST(EntryTime, TheFirstWriteOfANewMemberHasATime) {
  NodeCluster cluster(1);
  const int64_t before = cluster.member(0).loop().WallMillis();
  cluster.WaitForLeader();
  EXPECT_GE(TimeOfPut(cluster, 0), before);
}

TEST(EntryTime, ALeaderWithAWrongClockUsesThatOfTheMajority) {
  for (const int64_t step : {kTenYearsMs, -kTenYearsMs}) {
    NodeCluster cluster(3);
    const size_t leader = cluster.WaitForLeader();
    const size_t follower = (leader + 1) % 3;
    cluster.RunFor(std::chrono::seconds(2));
    cluster.member(leader).loop().StepWallClock(step);
    cluster.RunFor(std::chrono::seconds(6));
    for (const size_t member : {leader, follower}) {
      const int64_t time = TimeOfPut(cluster, member);
      EXPECT_LT(std::abs(time - cluster.member(follower).loop().WallMillis()), 10000) << step;
    }
  }
}

TEST(EntryTime, ATimeThatAWrongClockHidesIsRefused) {
  NodeCluster cluster(1);
  cluster.WaitForLeader();
  TimeOfPut(cluster, 0);
  cluster.member(0).loop().StepWallClock(kTenYearsMs);
  const int64_t ahead = TimeOfPut(cluster, 0);
  cluster.member(0).loop().StepWallClock(-kTenYearsMs);
  EXPECT_EQ(TimeOfPut(cluster, 0), ahead);
  v1::RevisionAtRequest request;
  request.set_time_ms(cluster.member(0).loop().WallMillis());
  const Outcome outcome = cluster.Call(0, "/keelson.v1.History/RevisionAt", request);
  EXPECT_THAT(std::string(outcome.status.message()), ::testing::HasSubstr("a clock was wrong"));
}

TEST(EntryTime, AKeyDoesNotRevealTheStampsOfOtherKeys) {
  NodeCluster cluster(1);
  cluster.WaitForLeader();
  for (const char* key : {"other", "mine", "other"}) ASSERT_TRUE(cluster.Put(0, key, "v").ok());
  for (const char* key : {"mine", "other"}) ASSERT_TRUE(cluster.Delete(0, key).ok());
  v1::StampsRequest request;
  request.set_key("mine");
  for (int64_t revision = 1; revision <= 6; ++revision) request.add_revisions(revision);
  v1::StampsResponse response;
  ASSERT_TRUE(
      response.ParseFromString(cluster.Call(0, "/keelson.v1.History/Stamps", request).bytes));
  ASSERT_EQ(response.stamps_size(), 2);
  EXPECT_EQ(response.stamps(0).revision(), 3);
  EXPECT_EQ(response.stamps(1).revision(), 5);
}

}  // namespace
}  // namespace keelson::testing
