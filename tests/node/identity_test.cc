// Whose data directory it is.
#include "server/node/identity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "base/logger.h"
#include "server/node/first_flags.h"
#include "storage/fs/faulty_fs.h"

namespace keelson::server {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

class IdentityTest : public ::testing::Test {
 protected:
  IdentityTest() {
    options_.name = "m1";
    options_.data_dir = "/d";
    options_.initial_cluster = {{"m1", {"http://a:1"}}, {"m2", {"http://b:1"}}};
  }
  absl::StatusOr<Identity> Open() {
    return OpenIdentity(fs_, options_, [this] { return random_(); });
  }
  std::string ErrorOf() { return std::string(Open().status().message()); }

  std::mt19937_64 random_{1};
  storage::FaultyFileSystem fs_{[this] { return random_(); }};
  NodeOptions options_;
};

TEST_F(IdentityTest, AFreshDirectoryGetsOneAndKeepsIt) {
  const auto made = Open();
  ASSERT_TRUE(made.ok()) << made.status();
  EXPECT_EQ(made->member, MemberIdOf({"http://a:1"}, options_.initial_cluster_token));
  EXPECT_EQ(made->initial_configuration.voters.size(), 2u);
  EXPECT_NE(made->incarnation, 0u);
  fs_.PowerLoss();
  const auto again = Open();
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->incarnation, made->incarnation);
  EXPECT_EQ(again->cluster_id, made->cluster_id);
  EXPECT_EQ(again->initial_configuration.voters, made->initial_configuration.voters);
}

TEST_F(IdentityTest, AWipedDirectoryIsAnotherIncarnationOfTheSameMember) {
  const auto first = Open();
  ASSERT_TRUE(first.ok());
  ASSERT_TRUE(fs_.RemoveAll("/d").ok());
  const auto second = Open();
  ASSERT_TRUE(second.ok());
  EXPECT_EQ(second->member, first->member);
  EXPECT_NE(second->incarnation, first->incarnation);
}

TEST_F(IdentityTest, IdsDependOnUrlsAndTokenNotOnTheirOrder) {
  EXPECT_EQ(MemberIdOf({"http://a:1", "http://b:1"}, "t"),
            MemberIdOf({"http://b:1", "http://a:1"}, "t"));
  EXPECT_NE(MemberIdOf({"http://a:1"}, "t"), MemberIdOf({"http://a:2"}, "t"));
  EXPECT_NE(MemberIdOf({"http://a:1"}, "t"), MemberIdOf({"http://a:1"}, "u"));
  EXPECT_NE(ClusterIdOf(options_.initial_cluster, "t"), ClusterIdOf(options_.initial_cluster, "u"));
}

TEST_F(IdentityTest, IdsOfANewClusterAreThoseThatEtcdGivesIt) {
  const auto hex = [](uint64_t id) { return Hex(id); };
  EXPECT_EQ(hex(MemberIdOf({"http://localhost:2380"}, "etcd-cluster").value()), "8e9e05c52164694d");
  EXPECT_EQ(hex(ClusterIdOf({{"default", {"http://localhost:2380"}}}, "etcd-cluster")),
            "cdf818194e3a8c32");
  EXPECT_EQ(hex(MemberIdOf({"http://10.0.0.3:7001", "http://10.0.0.3:2380"}, "t").value()),
            "89853f854611203f");
  EXPECT_EQ(hex(ClusterIdOf({{"a", {"http://10.0.0.1:2380"}},
                             {"b", {"http://10.0.0.2:2380"}},
                             {"c", {"http://10.0.0.3:2380", "http://10.0.0.3:7001"}}},
                            "t")),
            "bb003d7e709d581f");
}

TEST_F(IdentityTest, AMemberThatJoinsStartsWithoutAConfiguration) {
  options_.initial_cluster_existing = true;
  EXPECT_THAT(ErrorOf(),
              HasSubstr("no member of the running cluster has provided this member's id"));
  options_.joined = NodeOptions::Joined{77, raft::NodeId(8)};
  const auto made = Open();
  ASSERT_TRUE(made.ok()) << made.status();
  EXPECT_EQ(made->cluster_id, 77u);
  EXPECT_EQ(made->member, raft::NodeId(8));
  EXPECT_TRUE(made->initial_configuration.members.empty());
  options_.joined.reset();
  options_.initial_cluster_existing = false;
  const auto again = Open();
  ASSERT_TRUE(again.ok()) << "who has joined needs no flags for it any more: " << again.status();
  EXPECT_EQ(again->cluster_id, 77u);
}

TEST_F(IdentityTest, NoFlagOfAFirstStartIsComparedWithExistingData) {
  const auto made = Open();
  ASSERT_TRUE(made.ok());
  options_.name = "renamed";
  options_.initial_cluster_token = "another";
  options_.initial_cluster = {{"m3", {"http://c:1"}}};
  options_.first_start_error = absl::InvalidArgumentError("--initial-cluster names others");
  const auto again = Open();
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->member, made->member);
  EXPECT_EQ(again->cluster_id, made->cluster_id);
  ASSERT_TRUE(fs_.RemoveAll("/d").ok());
  EXPECT_THAT(ErrorOf(), HasSubstr("--initial-cluster names others"));
}

TEST_F(IdentityTest, WhatIsIgnoredOfAFirstStartsFlagsIsSaidAndHowToMove) {
  const Identity identity = *Open();
  const raft::Configuration first = identity.initial_configuration;
  const auto said = [&](const raft::Configuration& now) {
    return DescribeIgnoredFlags(options_, identity, now, /*log_is_empty=*/false);
  };
  EXPECT_EQ(said(first), "");
  raft::Configuration grown = first;
  grown.members[raft::NodeId(7)].peer_urls = {"http://c:1"};
  EXPECT_EQ(said(grown), "") << "the list of the first start, left as it was";
  options_.initial_cluster["m3"] = {"http://c:1"};
  EXPECT_EQ(said(grown), "") << "the list of the present members";
  EXPECT_THAT(said(first), EndsWith("are ignored: --initial-cluster"));
  options_.initial_cluster.erase("m3");
  options_.initial_cluster_token = "another";
  EXPECT_THAT(said(first), EndsWith("are ignored: --initial-cluster-token"));
  options_.peer_urls = {"http://moved:1"};
  EXPECT_THAT(
      said(first),
      EndsWith("--initial-cluster-token, --initial-advertise-peer-urls. A change of address needs "
               "a quorum, so if most members have moved, restore their addresses, or continue as "
               "after the loss of the majority. The others reach this "
               "member at http://a:1; if that is now http://moved:1, type: kvctl member "
               "update " +
               Hex(identity.member.value()) + " --peer-urls http://moved:1"));
}

TEST_F(IdentityTest, ASingleMemberWithTheSettingsOfSeveralIsToldThatItStaysAlone) {
  const auto several = options_.initial_cluster;
  options_.initial_cluster = {{options_.name, several.at(options_.name)}};
  const Identity identity = *Open();
  options_.initial_cluster = several;
  const std::string said = DescribeIgnoredFlags(options_, identity, identity.initial_configuration,
                                                /*log_is_empty=*/false);
  EXPECT_THAT(said, HasSubstr("stays a cluster of its own"));
  EXPECT_THAT(said, HasSubstr("move --data-dir /d away"));
}

TEST_F(IdentityTest, NoNewMemberBeginsOnWhatAnotherServerOrALostIdentityLeft) {
  const auto write = [this](const std::string& dir, const std::string& name) {
    ASSERT_TRUE(storage::CreateDirectoriesDurably(fs_, dir).ok());
    ASSERT_TRUE(storage::WriteFileDurably(fs_, storage::JoinPath(dir, name), "x").ok());
  };
  write("/d/member/snap", "db");
  EXPECT_THAT(ErrorOf(), HasSubstr("--data-dir /d holds data of etcd"));
  EXPECT_TRUE(absl::IsFailedPrecondition(Open().status()));
  ASSERT_TRUE(fs_.RemoveAll("/d").ok());
  write("/d/member/wal", "0000000000000001.wal");
  EXPECT_THAT(ErrorOf(), HasSubstr("/d/member/identity is missing"));
  ASSERT_TRUE(fs_.RemoveAll("/d").ok());
  // A disk's own directory, or one that was made for the log, is nobody's data.
  write("/d/lost+found", "x");
  ASSERT_TRUE(storage::CreateDirectoriesDurably(fs_, "/d/member/wal").ok());
  EXPECT_TRUE(Open().ok());
}

TEST_F(IdentityTest, AMemberThatItsClusterDoesNotNameIsAnError) {
  options_.name = "m9";
  EXPECT_THAT(ErrorOf(), HasSubstr("no \"m9\" among its names"));
  EXPECT_TRUE(absl::IsInvalidArgument(Open().status()));
}

TEST_F(IdentityTest, EachDamagedByteIsNoticed) {
  ASSERT_TRUE(Open().ok());
  const auto bytes = storage::ReadFile(fs_, "/d/member/identity", 1 << 20);
  ASSERT_TRUE(bytes.ok());
  for (size_t i = 0; i < bytes->size(); ++i) {
    std::string damaged = *bytes;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    ASSERT_TRUE(storage::WriteFileDurably(fs_, "/d/member/identity", damaged).ok());
    EXPECT_TRUE(absl::IsDataLoss(Open().status())) << i;
  }
  ASSERT_TRUE(storage::WriteFileDurably(fs_, "/d/member/identity", "abc").ok());
  EXPECT_THAT(ErrorOf(), HasSubstr("too short"));
}

}  // namespace
}  // namespace keelson::server
