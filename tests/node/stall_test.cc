// Members that exchange heartbeats and still cannot follow the cluster, and merely busy ones.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/apply/errors.h"
#include "server/node/stall_detector.h"
#include "tests/node/node_cluster.h"
#include "tests/node/open_call.h"

namespace keelson::testing {
namespace {

using std::chrono::seconds;

class StallTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(cluster_.Put(leader_, "k", "old").ok());
    ASSERT_TRUE(cluster_.WaitForRest());
  }
  raft::NodeId IdOf(size_t index) { return cluster_.member(index).id(); }

  void ExpectFollowerToSendClientsAway(const std::string& cause) {
    const OpenCall watch(cluster_, follower_, "/etcdserverpb.Watch/Watch",
                         etcdserverpb::WatchRequest(), {{"hasleader", "true"}});
    ASSERT_TRUE(cluster_.Put(leader_, "k", large_).ok());
    ASSERT_TRUE(cluster_.RunUntil([&] { return watch.over(); }, seconds(7)));
    EXPECT_EQ(watch.status(), server::errors::NoLeader());
    EXPECT_THAT(std::string(cluster_.node(follower_).StallCause().value_or("")),
                ::testing::HasSubstr(cause));
    EXPECT_EQ(cluster_.Put(follower_, "other", "v").status, server::errors::NoLeader());
    EXPECT_THAT(cluster_.Get(follower_, "k"), ::testing::HasSubstr("no leader"));
    EXPECT_EQ(cluster_.Get(follower_, "k", /*serializable=*/true), "old");
  }
  void ExpectFollowerToRecover() {
    cluster_.network().Heal();
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.node(follower_).HasLeader(); }));
    EXPECT_EQ(cluster_.Get(follower_, "k"), large_);
  }

  NodeCluster cluster_{3};
  const size_t leader_ = cluster_.WaitForLeader();
  const size_t follower_ = (leader_ + 1) % 3;
  const std::string large_ = std::string(5000, 'x');
};

TEST_F(StallTest, AFollowerBehindAWrongMtuSendsItsClientsAway) {
  cluster_.network().LimitFrames(IdOf(leader_), IdOf(follower_), 1400);
  ExpectFollowerToSendClientsAway("MTU");
  ExpectFollowerToRecover();
}

TEST_F(StallTest, AFollowerWhoseLargeWritesDoNotReachTheLeaderSendsItsClientsAway) {
  cluster_.network().LimitFrames(IdOf(follower_), IdOf(leader_), 1400);
  EXPECT_FALSE(cluster_.Put(follower_, "k", large_).ok());
  EXPECT_THAT(std::string(cluster_.node(follower_).StallCause().value_or("")),
              ::testing::HasSubstr("MTU"));
  cluster_.RunFor(seconds(20));
  EXPECT_TRUE(cluster_.node(follower_).CutOff());
  ASSERT_TRUE(cluster_.Put(leader_, "k", large_).ok());
  ExpectFollowerToRecover();
}

TEST_F(StallTest, ALeaderThatNoLargeMessageReachesIsReplaced) {
  for (size_t from = 0; from < 3; ++from)
    cluster_.network().LimitFrames(IdOf(from), IdOf(leader_), 1400);
  EXPECT_EQ(cluster_.Put(follower_, "k", large_).status, absl::OkStatus());
  cluster_.RunFor(seconds(30));
  EXPECT_EQ(cluster_.node(follower_).status().leader_changes, 2u);
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster_.node(i).CutOff(), i == leader_) << i;
}

TEST_F(StallTest, AFollowerThatHasLostOneWriteKeepsItsClients) {
  cluster_.network().LimitFrames(IdOf(follower_), IdOf(leader_), 1400);
  etcdserverpb::PutRequest put;
  put.set_key(large_);
  const OpenCall lost(cluster_, follower_, "/etcdserverpb.KV/Put", put);
  cluster_.RunFor(seconds(2));
  cluster_.network().Heal();
  cluster_.RunFor(seconds(20));
  EXPECT_THAT(cluster_.LogLines(follower_, "stalled"), ::testing::IsEmpty());
}

TEST_F(StallTest, AFollowerThatItsLeaderCannotHearSendsItsClientsAway) {
  cluster_.network().Cut(IdOf(follower_), IdOf(leader_));
  cluster_.RunFor(seconds(2));
  ExpectFollowerToSendClientsAway("both directions");
  ExpectFollowerToRecover();
}

TEST_F(StallTest, AFollowerWithAHungDiskSendsItsClientsAway) {
  cluster_.member(follower_).SetSlowDisk(std::chrono::hours(1000));
  ExpectFollowerToSendClientsAway("check the disk");
}

TEST_F(StallTest, AFetchOfKeysThatHangsDoesNotStopTheWrites) {
  ASSERT_TRUE(cluster_.Compact(leader_, 2).ok());
  cluster_.RunFor(seconds(1));
  ASSERT_TRUE(cluster_.Put(leader_, "other", "lets the flushed key leave the memory").ok());
  cluster_.member(leader_).HangLane(server::Runner::Lane::kFetch);
  ASSERT_TRUE(cluster_.Put(leader_, "k", "misses the cache, so the fetches begin").ok());

  const Outcome first = cluster_.Put(leader_, "k", "waits for its fetch");
  EXPECT_EQ(first.status, absl::OkStatus());
  EXPECT_GT(first.took, std::chrono::milliseconds(500));
  EXPECT_LT(cluster_.Put(leader_, "k", "does not wait").took, std::chrono::milliseconds(100));
}

TEST_F(StallTest, ALeaderBehindAWrongMtuIsReplacedForGood) {
  for (size_t to = 0; to < 3; ++to) cluster_.network().LimitFrames(IdOf(leader_), IdOf(to), 1400);
  EXPECT_EQ(cluster_.Put(follower_, "k", large_).status, absl::OkStatus());
  cluster_.RunFor(seconds(30));
  EXPECT_NE(cluster_.WaitForLeader(), leader_);
  EXPECT_EQ(cluster_.node(follower_).status().leader_changes, 2u);
}

TEST_F(StallTest, AMemberThatGotNoCpuForAWhileKeepsItsClients) {
  cluster_.member(follower_).Pause();
  ASSERT_TRUE(cluster_.Put(leader_, "k", large_).ok());
  cluster_.RunFor(seconds(20));
  cluster_.member(follower_).Resume();
  cluster_.RunFor(seconds(10));
  EXPECT_THAT(cluster_.LogLines(follower_, "stalled"), ::testing::IsEmpty());
}

TEST_F(StallTest, ALeaderWhoseFollowersHangReportsThatAndStays) {
  for (const size_t index : {follower_, 3 - leader_ - follower_})
    cluster_.member(index).SetSlowDisk(std::chrono::hours(1000));
  EXPECT_FALSE(cluster_.Put(leader_, "k", "new").ok());
  EXPECT_FALSE(cluster_.node(leader_).CutOff()) << "they may only be busy";
  cluster_.RunFor(seconds(30));
  EXPECT_TRUE(cluster_.node(leader_).CutOff());
  EXPECT_TRUE(cluster_.node(leader_).status().is_leader);
}

TEST_F(StallTest, TheTimeUnderAStalledLeaderDoesNotCountAgainstALease) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(1);
  grant.set_ttl(15);
  ASSERT_TRUE(cluster_.Call(leader_, "/etcdserverpb.Lease/LeaseGrant", grant).ok());
  // With one member down, the leader cannot resign.
  cluster_.member(3 - leader_ - follower_).Crash();
  cluster_.network().LimitFrames(IdOf(leader_), IdOf(follower_), 1400);
  EXPECT_FALSE(cluster_.Put(leader_, "k", large_).ok());
  cluster_.RunFor(seconds(30));
  ASSERT_TRUE(cluster_.node(leader_).StallCause());

  cluster_.network().Heal();
  ASSERT_TRUE(cluster_.WaitForRest());
  EXPECT_TRUE(cluster_.node(leader_).lease_table().Contains(1));
  cluster_.RunFor(seconds(16));
  EXPECT_FALSE(cluster_.node(leader_).lease_table().Contains(1));
}

TEST(StallDetectorTest, AFollowerThatAppliesALargeChangeIsNotStalled) {
  server::StallDetector detector(50);
  const raft::StateView view{.leader = raft::NodeId(1),
                             .hard = {.commit = raft::Index(20)},
                             .durable = raft::Index(20),
                             .handed_out = raft::Index(10)};
  for (uint64_t tick = 0; tick < 1000; ++tick) detector.Tick({view, raft::Index(30), tick});
  EXPECT_FALSE(detector.cause());
}

TEST(StallDetectorTest, AFollowerThatAdvancesIsStalledOnlyOnceItIsFarBehind) {
  server::StallDetector detector(50);
  raft::StateView view{.leader = raft::NodeId(1)};
  for (uint64_t tick = 0; tick < 400; ++tick) {
    view.hard.commit = view.durable = view.handed_out = raft::Index(tick);
    detector.Tick({view, raft::Index(1000), tick});
    ASSERT_EQ(detector.cause().has_value(), tick >= 300) << tick;
  }
}

}  // namespace
}  // namespace keelson::testing
