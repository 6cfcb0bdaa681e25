// What goes on while members apply the end of a large lease.
#include <gtest/gtest.h>

#include <optional>

#include "absl/strings/str_cat.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class LargeEntryTest : public ::testing::Test {
 protected:
  static constexpr int64_t kLarge = 1;
  static constexpr int64_t kShort = 2;

  static server::NodeOptions Options() {
    server::NodeOptions options = NodeCluster::SmallOptions();
    options.apply.entry_work = 20;
    options.spill_bytes = 16 << 10;
    options.append_window_bytes = 16 << 10;
    return options;
  }

  LargeEntryTest() {
    Grant(kLarge, 100);
    etcdserverpb::PutRequest put;
    put.set_value("v");
    put.set_lease(kLarge);
    for (int i = 0; i < 200; ++i) {
      put.set_key(absl::StrCat("k", i));
      EXPECT_TRUE(cluster_.Call(leader_, "/etcdserverpb.KV/Put", put).ok());
    }
    cluster_.RunFor(seconds(1));
    Grant(kShort, 2);
  }

  void Grant(int64_t id, int64_t ttl) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(id);
    grant.set_ttl(ttl);
    EXPECT_TRUE(cluster_.Call(leader_, "/etcdserverpb.Lease/LeaseGrant", grant).ok());
  }

  // The revoke takes `time` on all members but `fast`.
  void BeginRevoke(Duration time, std::optional<size_t> fast = {}) {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.member(i).up()) continue;
      cluster_.member(i).EndApplyStalls();
      if (i != fast) cluster_.member(i).DelayNextApply(time);
    }
    etcdserverpb::LeaseRevokeRequest revoke;
    revoke.set_id(kLarge);
    cluster_.member(follower_).Call("/etcdserverpb.Lease/LeaseRevoke", revoke.SerializeAsString(),
                                    {}, [](const absl::Status&) {});
    cluster_.RunFor(milliseconds(300));
  }

  // Proposes a large entry that leaves the keys of kLarge as they are.
  void BeginLargeTxn() {
    etcdserverpb::TxnRequest txn;
    for (int i = 0; i < 30; ++i)
      txn.add_success()->mutable_request_put()->set_key(absl::StrCat("t", i));
    cluster_.member(leader_).Call("/etcdserverpb.KV/Txn", txn.SerializeAsString(), {}, {});
  }

  void RunWhileEachLargeEntryTakes(Duration each, Duration time) {
    for (Duration passed{}; passed < time; passed += milliseconds(50)) {
      for (size_t i = 0; i < cluster_.size(); ++i) {
        cluster_.member(i).EndApplyStalls();
        cluster_.member(i).DelayNextApply(each);
      }
      cluster_.RunFor(milliseconds(50));
    }
  }

  // Followers acknowledge no more once too many entries wait for their apply.
  void WriteUntilFollowersHoldBack() {
    for (int i = 0; i < 20; ++i) {
      if (!cluster_.Put(leader_, "fill", std::string(10'000, 'v')).ok()) return;
    }
    FAIL() << "the followers acknowledge all writes";
  }

  std::string Renew(size_t member, int64_t lease) {
    std::string answer;
    cluster_.node(member).leases().KeepAlive(
        lease, [&](const absl::Status& status, server::LeaseWord word) {
          answer = !status.ok() ? status.ToString() : word.found ? "renewed" : "gone";
        });
    cluster_.RunUntil([&] { return !answer.empty(); });
    return answer;
  }

  bool IsApplied() { return cluster_.node(leader_).store().key_count() == 0; }

  NodeCluster cluster_{3, Options()};
  const size_t leader_ = cluster_.WaitForLeader();
  const size_t follower_ = (leader_ + 1) % 3;
  const size_t third_ = (leader_ + 2) % 3;
};

TEST_F(LargeEntryTest, RenewalsAreAnsweredMeanwhileAlthoughAMemberIsDown) {
  BeginRevoke(seconds(20));
  cluster_.member((leader_ + 2) % 3).Crash();
  for (int round = 0; round < 25; ++round) {
    ASSERT_EQ(Renew(follower_, kShort), "renewed") << round;
    cluster_.RunFor(seconds(1));
  }
  EXPECT_TRUE(IsApplied());
}

TEST_F(LargeEntryTest, TheTimeInWhichNobodyCanWriteDoesNotCountAgainstALease) {
  BeginRevoke(seconds(10));
  ASSERT_TRUE(cluster_.RunUntil([this] { return IsApplied(); }));
  EXPECT_EQ(Renew(follower_, kShort), "renewed");
  cluster_.RunFor(seconds(4));
  EXPECT_EQ(Renew(follower_, kShort), "gone");
}

TEST_F(LargeEntryTest, TheWaitBehindManyShortOnesDoesNotCountAgainstALease) {
  for (int i = 0; i < 20; ++i) BeginLargeTxn();
  RunWhileEachLargeEntryTakes(milliseconds(300), seconds(6));
  EXPECT_EQ(Renew(follower_, kShort), "renewed");
}

TEST_F(LargeEntryTest, AnAbandonedLeaseEndsAlthoughTheirQueueNeverEmpties) {
  for (int i = 0; i < 4; ++i) BeginLargeTxn();
  for (int i = 0; i < 40; ++i) {
    BeginLargeTxn();
    RunWhileEachLargeEntryTakes(milliseconds(300), milliseconds(300));
  }
  EXPECT_FALSE(cluster_.node(leader_).lease_table().Contains(kShort));
}

TEST_F(LargeEntryTest, ALeaseIsNotRenewedAfterAFasterMemberHasEndedIt) {
  BeginRevoke(seconds(2), follower_);
  ASSERT_EQ(cluster_.Get(follower_, "k1"), "-");
  EXPECT_EQ(Renew(leader_, kLarge), "gone");
}

TEST_F(LargeEntryTest, ALeaseHasNoTimeToLiveAfterAFasterMemberHasExpiredIt) {
  cluster_.RunFor(seconds(90));
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.member(i).EndApplyStalls();
  cluster_.member(leader_).DelayNextApply(seconds(2));
  ASSERT_TRUE(
      cluster_.RunUntil([this] { return cluster_.node(follower_).store().key_count() == 0; }));
  std::optional<bool> found;
  cluster_.node(follower_).leases().TimeToLive(
      kLarge, [&](const absl::Status& status, server::LeaseWord word) {
        EXPECT_EQ(status, absl::OkStatus());
        found = word.found;
      });
  cluster_.RunUntil([&] { return found.has_value(); });
  EXPECT_EQ(found, false);
}

TEST_F(LargeEntryTest, ALeaderThatHangsInItHandsItsLeadershipOver) {
  BeginRevoke(seconds(1000), follower_);
  cluster_.RunFor(seconds(65));
  EXPECT_TRUE(cluster_.node(follower_).status().is_leader);
}

TEST_F(LargeEntryTest, NoMemberGivesUpWhileAllAreBusyWithIt) {
  BeginRevoke(seconds(1000));
  cluster_.RunFor(seconds(70));
  EXPECT_TRUE(cluster_.node(leader_).status().is_leader);
  EXPECT_EQ(Renew(follower_, kShort), "renewed");
  for (size_t i = 0; i < cluster_.size(); ++i) EXPECT_FALSE(cluster_.node(i).CutOff()) << i;
}

TEST_F(LargeEntryTest, AFollowerThatHangsInItSendsItsClientsAwayUntilItEnds) {
  BeginRevoke(seconds(40), leader_);
  cluster_.RunFor(seconds(25));
  EXPECT_FALSE(cluster_.node(follower_).CutOff());
  cluster_.RunFor(seconds(10));
  EXPECT_TRUE(cluster_.node(follower_).CutOff());
  cluster_.RunFor(seconds(10));
  EXPECT_FALSE(cluster_.node(follower_).CutOff());
}

TEST_F(LargeEntryTest, ALeaderKeepsItsClientsForFiveMinutesWhileItsFollowersAreBusy) {
  BeginRevoke(seconds(1000), leader_);
  WriteUntilFollowersHoldBack();
  cluster_.RunFor(seconds(280));
  EXPECT_FALSE(cluster_.node(leader_).CutOff());
  EXPECT_EQ(Renew(leader_, kShort), "renewed");
  cluster_.RunFor(seconds(60));
  EXPECT_TRUE(cluster_.node(leader_).CutOff());
}

TEST_F(LargeEntryTest, LinearizableReadsGoOnAlthoughAMemberIsDown) {
  cluster_.member(third_).Crash();
  BeginRevoke(seconds(20));
  EXPECT_EQ(cluster_.Get(leader_, "k1"), "v");
  EXPECT_EQ(cluster_.Get(follower_, "k1"), "v");
}

TEST_F(LargeEntryTest, ALinearizableReadWaitsIfAMemberHasComeBackAndAppliedIt) {
  cluster_.member(third_).Crash();
  BeginRevoke(seconds(6));
  ASSERT_TRUE(cluster_.member(third_).Start().ok());
  ASSERT_TRUE(cluster_.RunUntil([this] { return cluster_.node(third_).HasLeader(); }));
  cluster_.RunFor(seconds(3));
  ASSERT_EQ(cluster_.Get(third_, "k1"), "-");
  cluster_.member(third_).Crash();
  ASSERT_FALSE(IsApplied());
  EXPECT_EQ(cluster_.Get(follower_, "k1"), "-");
}

TEST_F(LargeEntryTest, ALinearizableReadWaitsIfAFormerLeaderMayHaveAppliedIt) {
  BeginRevoke(seconds(6), leader_);
  ASSERT_TRUE(IsApplied());
  cluster_.member(leader_).Crash();
  EXPECT_EQ(cluster_.Get(cluster_.WaitForLeader(), "k1"), "-");
}

TEST_F(LargeEntryTest, LinearizableReadsGoOnAtAMemberThatIsSlightlySlower) {
  cluster_.member(follower_).DelayNextApply(milliseconds(2200));
  BeginRevoke(seconds(3), follower_);
  cluster_.RunFor(milliseconds(2300));
  EXPECT_EQ(cluster_.Get(leader_, "k1"), "v");
  cluster_.RunFor(milliseconds(500));
  EXPECT_EQ(cluster_.Get(follower_, "k1", /*serializable=*/true), "-");
}

TEST_F(LargeEntryTest, AMemberWaitsForSlowerOnesForAnElectionTimeoutAtMost) {
  cluster_.member(leader_).DelayNextApply(seconds(3));
  BeginRevoke(seconds(1000), leader_);
  cluster_.RunFor(seconds(4));
  EXPECT_TRUE(IsApplied());
}

TEST_F(LargeEntryTest, LinearizableReadsGoOnWhileNoMemberHasAppliedIt) {
  BeginRevoke(seconds(20));
  for (size_t round = 0; round < 15; ++round) {
    ASSERT_EQ(cluster_.Get(round % 3, "k1"), "v") << round;
    cluster_.RunFor(seconds(1));
  }
}

TEST_F(LargeEntryTest, ALinearizableReadWaitsOnceAnotherMemberHasAppliedIt) {
  BeginRevoke(seconds(3), follower_);
  ASSERT_EQ(cluster_.Get(follower_, "k1"), "-");
  ASSERT_FALSE(IsApplied());
  EXPECT_EQ(cluster_.Get(leader_, "k1"), "-");
}

TEST_F(LargeEntryTest, ALinearizableReadWaitsIfAMemberMayHaveAppliedItBeforeItsCrash) {
  BeginRevoke(seconds(3), follower_);
  cluster_.member(follower_).Crash();
  EXPECT_EQ(cluster_.Get(leader_, "k1"), "-");
}

}  // namespace
}  // namespace keelson::testing
