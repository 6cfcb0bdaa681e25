// Members of a cluster that follows another one. The test writes the entries of `kvctl follow`.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "google/protobuf/text_format.h"
#include "proto/keelson/follow.pb.h"
#include "proto/keelson/upgrade.pb.h"
#include "server/apply/errors.h"
#include "server/node/follow_age.h"
#include "tests/node/node_cluster.h"
#include "tests/node/open_call.h"

namespace keelson::testing {
namespace {

server::FollowFacts AfterBeats(uint64_t beats, uint64_t reached) {
  return {.mode = server::FollowMode::kFollowing, .beats = beats, .reached_beat = reached};
}

TEST(FollowAgeTest, APrimaryHasItsOwnAnchor) { EXPECT_EQ(server::FollowAge().Anchor(5, {}), 5u); }

TEST(FollowAgeTest, AFollowerHasItsLastAnchorFromBeforeTheReachedBeat) {
  server::FollowAge age;
  EXPECT_EQ(age.Anchor(10, AfterBeats(0, 0)), std::nullopt);
  EXPECT_EQ(age.Anchor(20, AfterBeats(0, 0)), std::nullopt);
  EXPECT_EQ(age.Anchor(30, AfterBeats(1, 0)), std::nullopt);
  EXPECT_EQ(age.Anchor(40, AfterBeats(2, 1)), 20u);
  EXPECT_EQ(age.Anchor(50, AfterBeats(2, 1)), 20u) << "the lag grows without beats";
  EXPECT_EQ(age.Anchor(std::nullopt, AfterBeats(4, 3)), 50u);
}

TEST(FollowAgeTest, AMemberThatStartedAfterTheReachedBeatHasNoAnchor) {
  server::FollowAge age;
  EXPECT_EQ(age.Anchor(10, AfterBeats(7, 6)), std::nullopt);
  EXPECT_EQ(age.Anchor(20, AfterBeats(8, 7)), std::nullopt);
  EXPECT_EQ(age.Anchor(30, AfterBeats(9, 8)), 10u);
  EXPECT_EQ(age.Anchor(40, AfterBeats(9, 0)), std::nullopt) << "a new source";
}

TEST(FollowAgeTest, ALongLagOnlyMakesTheAnchorOlder) {
  server::FollowAge age;
  for (uint64_t beats = 0; beats < 5000; ++beats) age.Anchor(beats, AfterBeats(beats, 0));
  EXPECT_LT(age.Anchor(5000, AfterBeats(5000, 3000)).value(), 3000u);
  EXPECT_EQ(age.Anchor(5001, AfterBeats(5002, 5001)), 5000u);
}

class FollowingNodeTest : public ::testing::Test {
 protected:
  void Start(uint32_t entry_version = server::kEntryVersion) {
    server::NodeOptions options = NodeCluster::SmallOptions();
    options.entry_version = entry_version;
    cluster_.emplace(1, options);
    ASSERT_TRUE(
        cluster_->RunUntil([&] { return cluster_->node(0).facts().version() == entry_version; }));
  }
  absl::Status Write(const std::string& text) {
    v1::FollowEntry entry;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &entry)) << text;
    entry.set_epoch(cluster_->node(0).facts().follow().record().epoch());
    return cluster_->Call(0, "/keelson.v1.Follow/Write", entry).status;
  }
  void Pass(const std::string& mode) {
    ASSERT_EQ(Write("transition { mode: FOLLOW_" + mode + " }"), absl::OkStatus());
  }
  void StartFollowing() {
    Start();
    Pass("COPYING");
    Pass("FOLLOWING");
  }

  std::optional<NodeCluster> cluster_;
};

TEST_F(FollowingNodeTest, AnUpgradedClusterIsFencedOnlyAfterTheFinalize) {
  Start(server::kFollowVersion - 1);
  cluster_->member(0).Crash();
  cluster_->member(0).SetEntryVersion(server::kEntryVersion);
  ASSERT_EQ(cluster_->member(0).Start(), absl::OkStatus());
  cluster_->RunFor(std::chrono::seconds(10));
  const absl::Status refusal = Write("transition { mode: FOLLOW_FENCED }");
  EXPECT_TRUE(absl::StrContains(refusal.message(), "upgrade --finalize")) << refusal;
  ASSERT_EQ(cluster_->Call(0, "/keelson.v1.Upgrade/Finalize", v1::FinalizeUpgradeRequest()).status,
            absl::OkStatus());
  Pass("FENCED");
  EXPECT_EQ(cluster_->Put(0, "k", "v").status, server::errors::NotPrimary());
}

TEST_F(FollowingNodeTest, OnlySerializableReadsAreServedAndNoneDuringACopy) {
  StartFollowing();
  const std::string refused = "!" + server::errors::NotPrimary().ToString();
  EXPECT_EQ(cluster_->Get(0, "k", /*serializable=*/true), "-");
  EXPECT_EQ(cluster_->Get(0, "k"), refused);
  Pass("COPYING");
  EXPECT_EQ(cluster_->Get(0, "k", /*serializable=*/true), refused);
}

TEST_F(FollowingNodeTest, ACallThatWaitsForARevisionDoesNotSeeAnIncompleteCopy) {
  StartFollowing();
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  range.set_serializable(true);
  const sim::FakeCall::Metadata waits = {{"keelson-min-revision", "5"}};
  OpenCall read(*cluster_, 0, "/etcdserverpb.KV/Range", range, waits);
  OpenCall watch(*cluster_, 0, "/etcdserverpb.Watch/Watch", etcdserverpb::WatchRequest(), waits);
  Pass("COPYING");
  ASSERT_EQ(Write("compact: 9"), absl::OkStatus());
  ASSERT_TRUE(cluster_->RunUntil([&] { return read.over() && watch.over(); }));
  EXPECT_EQ(read.status(), server::errors::NotPrimary());
  EXPECT_EQ(watch.status(), server::errors::NotPrimary());
}

TEST_F(FollowingNodeTest, ALeaseGetsItsWholeTimeFromThePromotionOn) {
  StartFollowing();
  ASSERT_EQ(Write("leases { leases { id: 7 ttl: 5 } }"), absl::OkStatus());
  cluster_->RunFor(std::chrono::seconds(20));
  Pass("SWITCHING");
  Pass("PRIMARY");
  cluster_->RunFor(std::chrono::seconds(5));
  EXPECT_TRUE(cluster_->node(0).lease_table().Contains(7));
  cluster_->RunFor(std::chrono::seconds(2));
  EXPECT_FALSE(cluster_->node(0).lease_table().Contains(7));
}

}  // namespace
}  // namespace keelson::testing
