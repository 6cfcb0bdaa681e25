// A start on a log that is damaged, or on an older copy of a whole directory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <string>

#include "absl/strings/str_cat.h"
#include "server/node/log_directory.h"
#include "tests/node/node_cluster.h"
#include "tests/sim/directory_copy.h"

namespace keelson::testing {
namespace {

// Flips a bit in each copy of `text` in the log of the stopped member.
void DamageLogAt(SimMember& member, const std::string& text) {
  const std::string dir = server::LogDirectory(member.options());
  const auto names = member.disk().List(dir);
  int flipped = 0;
  for (const std::string& name : *names) {
    const std::string path = storage::JoinPath(dir, name);
    const size_t at = storage::ReadFile(member.disk(), path, 1 << 20)->find(text);
    if (at != std::string::npos && member.disk().FlipBit(path, at * 8).ok()) ++flipped;
  }
  ASSERT_GT(flipped, 0);
}

TEST(LogRebuildTest, AllMembersStartWithDamageInEntriesThatTheirStoresHold) {
  NodeCluster cluster(3);
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(cluster.Put(0, absl::StrCat(i), absl::StrCat("flushed-", i)).ok());
  }
  ASSERT_TRUE(cluster.WaitForRest());
  int flushed = 0;
  for (int i = 0; i < 3; ++i) cluster.node(i).MakeCheckpoint([&](const auto&) { ++flushed; });
  ASSERT_TRUE(cluster.RunUntil([&] { return flushed == 3; }));
  ASSERT_TRUE(cluster.Put(0, "last", "only in the log").ok());
  for (int i = 0; i < 3; ++i) cluster.member(i).Crash();
  for (int i = 0; i < 3; ++i) {
    DamageLogAt(cluster.member(i), absl::StrCat("flushed-", i));
    ASSERT_EQ(cluster.member(i).Start(), absl::OkStatus());
    EXPECT_EQ(cluster.LogLines(i, "rebuilt the damaged log").size(), 1U);
  }
  cluster.WaitForLeader();
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(cluster.Get(i, absl::StrCat(i)), absl::StrCat("flushed-", i));
    EXPECT_EQ(cluster.Get(i, "last"), "only in the log");
    EXPECT_TRUE(cluster.Put(i, "next", "v").ok());
  }
}

TEST(LogRebuildTest, AMemberRefusesToStartIfADamagedEntryIsOnlyInTheLog) {
  NodeCluster cluster(1);
  ASSERT_TRUE(cluster.Put(0, "k", "not flushed").ok());
  cluster.member(0).Crash();
  DamageLogAt(cluster.member(0), "not flushed");
  const absl::Status started = cluster.member(0).Start();
  EXPECT_TRUE(absl::IsDataLoss(started));
  EXPECT_THAT(started.ToString(), ::testing::HasSubstr(".wal' at offset "));
  EXPECT_THAT(started.ToString(), ::testing::HasSubstr("entries that the store does not hold"));
}

std::string ValueOf(int entry) { return absl::StrCat("value-", entry); }

void PutFour(NodeCluster& cluster) {
  const size_t leader = cluster.WaitForLeader();
  for (int e = 0; e < 4; ++e) ASSERT_TRUE(cluster.Put(leader, absl::StrCat(e), ValueOf(e)).ok());
  ASSERT_TRUE(cluster.WaitForRest());
}

void ExpectRepaired(NodeCluster& cluster, size_t member) {
  EXPECT_TRUE(cluster.RunUntil([&] { return !cluster.LogLines(member, "repaired the").empty(); }));
}

// Bit 4 * member + entry of `damaged` damages that copy.
void RunMatrixCase(unsigned damaged) {
  SCOPED_TRACE(absl::StrCat("case and seed ", damaged));
  NodeCluster cluster(3, NodeCluster::SmallOptions(), damaged);
  PutFour(cluster);
  for (int m = 0; m < 3; ++m) cluster.member(m).Crash();
  for (int m = 0; m < 3; ++m) {
    for (int e = 0; e < 4; ++e) {
      if ((damaged >> (4 * m + e) & 1) != 0) DamageLogAt(cluster.member(m), ValueOf(e));
    }
    ASSERT_EQ(cluster.member(m).Start(), absl::OkStatus());
  }
  if ((damaged & damaged >> 4 & damaged >> 8) != 0) {
    ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.LogLines(0, "a backup").empty(); }));
    for (int m = 0; m < 3; ++m) EXPECT_EQ(cluster.node(m).status().leader_changes, 0U);
    return;
  }
  cluster.WaitForLeader();
  for (int m = 0; m < 3; ++m) {
    if ((damaged >> 4 * m & 15) != 0) ExpectRepaired(cluster, m);
    for (int e = 0; e < 4; ++e) EXPECT_EQ(cluster.Get(m, absl::StrCat(e)), ValueOf(e));
  }
  EXPECT_THAT(cluster.fatals(), ::testing::IsEmpty());
}

TEST(LogRepairTest, FourEntriesOnThreeMembersAreRepairedIfEachHasOneIntactCopy) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  const unsigned step = std::getenv("KEELSON_EVERY_BIT") != nullptr ? 1 : 117;
  for (unsigned damaged = 1; damaged <= 4096; damaged += step) RunMatrixCase(damaged % 4096);
}

TEST(LogRepairTest, AFollowerFetchesAnEntryWithoutAnElectionAndStartsAgain) {
  NodeCluster cluster(3);
  PutFour(cluster);
  const size_t ill = (cluster.WaitForLeader() + 1) % 3;
  const raft::Term term = cluster.node(ill).status().term;
  cluster.member(ill).Crash();
  DamageLogAt(cluster.member(ill), ValueOf(1));
  ASSERT_EQ(cluster.member(ill).Start(), absl::OkStatus());
  ExpectRepaired(cluster, ill);
  EXPECT_TRUE(cluster.Put(ill, "k", "v").ok());
  EXPECT_EQ(cluster.node(ill).status().term, term);
  cluster.member(ill).PowerLoss();
  ASSERT_EQ(cluster.member(ill).Start(), absl::OkStatus());
  EXPECT_EQ(cluster.Get(ill, "1"), ValueOf(1));
  EXPECT_EQ(cluster.LogLines(ill, "the log is damaged").size(), 1U);
}

TEST(LogRepairTest, AMemberUnderRepairDoesNotElectAMemberThatLacksTheEntry) {
  NodeCluster cluster(3);
  PutFour(cluster);
  const size_t leader = cluster.WaitForLeader();
  const size_t ill = (leader + 1) % 3;
  const size_t behind = (leader + 2) % 3;
  cluster.member(behind).Crash();
  ASSERT_TRUE(cluster.Put(leader, "k", "acknowledged").ok());
  cluster.member(leader).Crash();
  cluster.member(ill).Crash();
  DamageLogAt(cluster.member(ill), "acknowledged");
  ASSERT_EQ(cluster.member(behind).Start(), absl::OkStatus());
  for (int start = 0; start < 2; ++start) {
    cluster.member(ill).PowerLoss();
    ASSERT_EQ(cluster.member(ill).Start(), absl::OkStatus());
    EXPECT_FALSE(cluster.RunUntil([&] { return cluster.node(behind).HasLeader(); }));
  }
  ASSERT_EQ(cluster.member(leader).Start(), absl::OkStatus());
  ExpectRepaired(cluster, ill);
  cluster.WaitForLeader();
  EXPECT_EQ(cluster.Get(behind, "k"), "acknowledged");
}

// Truncates the log `after` bytes after the beginning of `text`, and starts the member.
absl::Status RestartTruncated(SimMember& member, const std::string& text, size_t after = 0) {
  member.Crash();
  const std::string dir = server::LogDirectory(member.options());
  const auto names = member.disk().List(dir);
  for (const std::string& name : *names) {
    const std::string path = storage::JoinPath(dir, name);
    const std::string bytes = storage::ReadFile(member.disk(), path, 1 << 20).value();
    const size_t at = bytes.find(text);
    if (at == std::string::npos) continue;
    EXPECT_TRUE(storage::WriteFileDurably(member.disk(), path, bytes.substr(0, at + after)).ok());
  }
  return member.Start();
}

TEST(TruncatedLogTest, AnOnlyMemberStartsIfOnlyUnusedSpaceIsLost) {
  NodeCluster cluster(1);
  PutFour(cluster);
  ASSERT_EQ(RestartTruncated(cluster.member(0), ValueOf(3), 2048), absl::OkStatus());
  EXPECT_EQ(cluster.LogLines(0, "rebuilt the damaged log").size(), 1U);
  cluster.WaitForLeader();
  EXPECT_EQ(cluster.Get(0, "3"), ValueOf(3));
}

TEST(TruncatedLogTest, AMemberThatEveryQuorumNeedsRefusesToStart) {
  for (const size_t members : {1, 2}) {
    NodeCluster cluster(members);
    PutFour(cluster);
    EXPECT_TRUE(absl::IsDataLoss(RestartTruncated(cluster.member(0), ValueOf(3))));
  }
}

TEST(TruncatedLogTest, TheMemberDoesNotElectAMemberThatLacksALostEntry) {
  NodeCluster cluster(3);
  PutFour(cluster);
  const size_t leader = cluster.WaitForLeader();
  const size_t ill = (leader + 1) % 3;
  const size_t behind = (leader + 2) % 3;
  cluster.member(behind).Crash();
  ASSERT_TRUE(cluster.Put(leader, "k", "acknowledged").ok());
  cluster.member(leader).Crash();
  ASSERT_EQ(RestartTruncated(cluster.member(ill), "acknowledged"), absl::OkStatus());
  cluster.member(ill).PowerLoss();
  ASSERT_EQ(cluster.member(ill).Start(), absl::OkStatus());
  ASSERT_EQ(cluster.member(behind).Start(), absl::OkStatus());
  EXPECT_FALSE(cluster.RunUntil([&] { return cluster.node(behind).HasLeader(); }));
  ASSERT_EQ(cluster.member(leader).Start(), absl::OkStatus());
  ExpectRepaired(cluster, ill);
  EXPECT_EQ(cluster.Get(ill, "k"), "acknowledged");
}

TEST(TruncatedLogTest, TheMemberDoesNotFollowALeaderThatItsLostVoteHasDeposed) {
  NodeCluster cluster(3);
  PutFour(cluster);
  const size_t deposed = cluster.WaitForLeader();
  const size_t ill = (deposed + 1) % 3;
  const size_t other = (deposed + 2) % 3;
  cluster.network().Cut(cluster.member(ill).id(), cluster.member(deposed).id());
  cluster.network().Cut(cluster.member(other).id(), cluster.member(deposed).id());
  cluster.member(deposed).Pause();
  cluster.RunFor(std::chrono::seconds(10));
  ASSERT_TRUE(cluster.Put(other, "0", "newer").ok());
  cluster.member(other).Crash();
  ASSERT_EQ(RestartTruncated(cluster.member(ill), ValueOf(3)), absl::OkStatus());
  cluster.network().Heal();
  cluster.member(deposed).Resume();
  EXPECT_THAT(cluster.Get(deposed, "0"), ::testing::StartsWith("!"));
}

TEST(TruncatedLogTest, TheRepairWaitsForAMemberThatMayHoldALostVote) {
  NodeCluster cluster(5);
  PutFour(cluster);
  cluster.member(1).Crash();
  ASSERT_EQ(RestartTruncated(cluster.member(0), ValueOf(2)), absl::OkStatus());
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.LogLines(0, "waits for all").empty(); }));
  EXPECT_TRUE(cluster.Put(2, "k", "v").ok());
  EXPECT_LT(cluster.node(0).core().last().term, cluster.node(2).core().term());
  ASSERT_EQ(cluster.member(1).Start(), absl::OkStatus());
  ExpectRepaired(cluster, 0);
  EXPECT_EQ(cluster.Get(0, "k"), "v");
}

TEST(LogRepairTest, AnEntryThatThePeersHaveCompactedComesInASnapshot) {
  NodeCluster cluster(3);
  PutFour(cluster);
  const size_t leader = cluster.WaitForLeader();
  const size_t ill = (leader + 1) % 3;
  cluster.member(ill).Crash();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(cluster.Put(leader, "k", std::string(4000, 'x')).ok());
  DamageLogAt(cluster.member(ill), ValueOf(1));
  ASSERT_EQ(cluster.member(ill).Start(), absl::OkStatus());
  ExpectRepaired(cluster, ill);
  EXPECT_EQ(cluster.node(ill).counters().snapshots_installed, 1U);
  EXPECT_EQ(cluster.Get(ill, "1"), ValueOf(1));
}

TEST(LogRepairTest, ADamagedEntryThatNoOtherVoterHasIsDropped) {
  NodeCluster cluster(2);
  PutFour(cluster);
  const size_t leader = cluster.WaitForLeader();
  cluster.member(1 - leader).Crash();
  ASSERT_FALSE(cluster.Put(leader, "k", "never committed").ok());
  cluster.member(leader).Crash();
  DamageLogAt(cluster.member(leader), "never committed");
  for (int m = 0; m < 2; ++m) ASSERT_EQ(cluster.member(m).Start(), absl::OkStatus());
  ExpectRepaired(cluster, leader);
  cluster.WaitForLeader();
  EXPECT_EQ(cluster.Get(leader, "k"), "-");
  EXPECT_EQ(cluster.Get(leader, "3"), ValueOf(3));
}

TEST(LogRepairTest, AnUncommittedEntryIsDroppedOnceTheThirdMemberHasStartedForTheFirstTime) {
  NodeCluster cluster(3, NodeCluster::SmallOptions(), /*random=*/1, /*running=*/2);
  PutFour(cluster);
  const size_t leader = cluster.WaitForLeader();
  cluster.member(1 - leader).Crash();
  ASSERT_FALSE(cluster.Put(leader, "k", "never committed").ok());
  cluster.member(leader).Crash();
  DamageLogAt(cluster.member(leader), "never committed");
  for (int m = 0; m < 3; ++m) ASSERT_EQ(cluster.member(m).Start(), absl::OkStatus());
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.node(2).HasLeader(); }));
  ExpectRepaired(cluster, leader);
  EXPECT_EQ(cluster.Get(leader, "k"), "-");
  EXPECT_EQ(cluster.Get(2, "3"), ValueOf(3));
}

TEST(LogRepairTest, AnUncommittedEntryAfterAPendingChangeOfTheMembershipIsDropped) {
  NodeCluster cluster(2);
  PutFour(cluster);
  const size_t leader = cluster.WaitForLeader();
  cluster.network().Cut(cluster.member(leader).id(), cluster.member(1 - leader).id());
  etcdserverpb::MemberAddRequest add;
  add.add_peerurls("http://node:9");
  add.set_islearner(true);
  cluster.Call(leader, "/etcdserverpb.Cluster/MemberAdd", add, std::chrono::milliseconds(50));
  ASSERT_EQ(cluster.node(leader).core().configuration().learners.size(), 1U);
  cluster.member(1 - leader).Crash();
  cluster.network().Heal();
  ASSERT_FALSE(cluster.Put(leader, "k", "never committed").ok());
  cluster.member(leader).Crash();
  DamageLogAt(cluster.member(leader), "never committed");
  for (int m = 0; m < 2; ++m) ASSERT_EQ(cluster.member(m).Start(), absl::OkStatus());
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.node(leader).HasLeader(); }));
  EXPECT_EQ(cluster.Get(leader, "k"), "-");
  EXPECT_EQ(cluster.Get(leader, "3"), ValueOf(3));
}

class RollbackTest : public ::testing::Test {
 protected:
  // The leader and `rolled_back_` acknowledge a write that the copy and `behind_` do not have.
  void WriteAfterACopy() {
    PutFour(cluster_);
    SimMember& member = cluster_.member(rolled_back_);
    cluster_.member(behind_).Crash();
    storage::FaultyFileSystem copy([] { return 1; });
    sim::CopyDirectory(member.disk(), member.options().data_dir, copy, "/copy");
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(cluster_.Put(leader_, "k", "acknowledged").ok());
    member.Crash();
    sim::CopyDirectory(copy, "/copy", member.disk(), member.options().data_dir);
  }

  NodeCluster cluster_{3};
  const size_t leader_ = cluster_.WaitForLeader();
  const size_t rolled_back_ = (leader_ + 1) % 3;
  const size_t behind_ = (leader_ + 2) % 3;
};

TEST_F(RollbackTest, AFollowerOnAnOlderCopyCatchesUp) {
  ASSERT_NO_FATAL_FAILURE(WriteAfterACopy());
  ASSERT_EQ(cluster_.member(rolled_back_).Start(), absl::OkStatus());
  ASSERT_TRUE(cluster_.RunUntil(
      [&] { return cluster_.node(rolled_back_).repair_status().log_damages == 1; }));
  ASSERT_EQ(cluster_.member(behind_).Start(), absl::OkStatus());
  EXPECT_TRUE(cluster_.RunUntil([&] { return cluster_.Get(rolled_back_, "k") == "acknowledged"; }));
}

TEST_F(RollbackTest, AMemberStopsIfTheLeaderLacksWhatItHasApplied) {
  ASSERT_NO_FATAL_FAILURE(WriteAfterACopy());
  cluster_.member(leader_).Crash();
  ASSERT_EQ(cluster_.member(rolled_back_).Start(), absl::OkStatus());
  ASSERT_EQ(cluster_.member(behind_).Start(), absl::OkStatus());
  cluster_.WaitForLeader();
  ASSERT_EQ(cluster_.member(leader_).Start(), absl::OkStatus());
  ASSERT_TRUE(cluster_.RunUntil([&] { return !cluster_.fatals().empty(); }));
  EXPECT_THAT(cluster_.fatals()[0], ::testing::HasSubstr("lacks committed entries"));
}

}  // namespace
}  // namespace keelson::testing
