#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson {
namespace {

using keelson::testing::ClusterMaker;
using model::RolloutStatus;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

ClusterMaker WithHosts(int count) {
  ClusterMaker cluster;
  for (int i = 1; i <= count; ++i) cluster.Host("h" + std::to_string(i));
  return cluster;
}

TEST(RolloutTest, AnExclusiveServiceStopsBeforeItsNextReleaseBegins) {
  ClusterMaker cluster = WithHosts(3);
  cluster.Up("shop", R"({"leader":{"image":"a:1","x-exclusive":true}})");
  cluster.Settle();
  cluster.Up("shop", R"({"leader":{"image":"a:2","x-exclusive":true}})");
  cluster.Step();
  EXPECT_THAT(cluster.HostsOf("leader"), IsEmpty());
  cluster.Step();
  EXPECT_THAT(cluster.HostsOf("leader"), IsEmpty()) << "the old container has not ended";
  cluster.Settle();
  EXPECT_THAT(cluster.ImagesOf("leader"), ElementsAre("a:2"));
}

TEST(RolloutTest, AnExclusiveServiceIsNotHeldUpByAFormerReleaseOnAHostThatCameBack) {
  ClusterMaker cluster = WithHosts(2);
  cluster.Up("shop", R"({"leader":{"image":"a:1","x-exclusive":true}})");
  cluster.Settle();
  const std::string before = cluster.HostsOf("leader")[0];
  cluster.Lose(before);
  cluster.Up("shop", R"({"leader":{"image":"a:2","x-exclusive":true}})");
  cluster.Step();
  cluster.Return(before);
  cluster.Step();
  EXPECT_THAT(cluster.ImagesOf("leader"), ElementsAre("a:2"))
      << "it can't begin beside the old one";
}

TEST(RolloutTest, AReadyContainerThatIsBeingMovedDoesNotMakeTheRolloutReady) {
  ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Up("shop", R"({"web":{"image":"a"}})");
  cluster.Settle();
  cluster.Host("h2");
  cluster.Want(
      "shop",
      {.release = 1, .attempt = 1, .moves = {{{"web", 1}, {"h2", cluster.view().revision()}}}});
  for (int decisions = 0; decisions < 3; ++decisions) cluster.Step();
  ASSERT_EQ(cluster.HostsOf("web").size(), 2u);
  EXPECT_EQ(cluster.StatusOf("shop").step, model::RolloutStatus::Step::kRolling);
  cluster.Settle();
  EXPECT_EQ(cluster.StatusOf("shop").step, model::RolloutStatus::Step::kReady);
}

TEST(RolloutTest, AnApplicationThatIsStoppedInTheMiddleOfAnUpdateStopsAltogether) {
  ClusterMaker cluster = WithHosts(2);
  cluster.Up("shop", R"({"web":{"image":"a:1"}})");
  cluster.Settle();
  cluster.Up("shop", R"({"web":{"image":"a:2"}})");
  cluster.Want("shop", {.release = cluster.last_release(), .stopped = true});
  cluster.Settle();
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kStopped);
  EXPECT_THAT(cluster.ImagesOf("web"), IsEmpty());
}

TEST(RolloutTest, AContainerMovesToTheHostThatAUserNamesAndIsFreeFromThenOn) {
  ClusterMaker cluster = WithHosts(3);
  cluster.Up("shop", R"({"web":{"image":"nginx"}})");
  cluster.Settle();
  const std::string before = cluster.HostsOf("web")[0];
  const std::string to = before == "h3" ? "h2" : "h3";
  cluster.Want("shop",
               {.release = cluster.last_release(),
                .moves = {{{"web", 1}, {.to = to, .revision = cluster.view().revision()}}}});
  cluster.Step();
  EXPECT_THAT(cluster.HostsOf("web"), SizeIs(2)) << "the old one serves until the new one is ready";
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("web"), ElementsAre(to));
  EXPECT_EQ(cluster.view().tasks().begin()->second.allocation->reason, "a user moved it there");
  cluster.Lose(to);
  cluster.Settle();
  EXPECT_NE(cluster.HostsOf("web")[0], to);
  EXPECT_THAT(cluster.HostsOf("web"), SizeIs(1));
  cluster.Return(to);
  cluster.Settle();
  EXPECT_NE(cluster.HostsOf("web")[0], to) << "it has moved once";
}

TEST(RolloutTest, TheNextReleaseOfAContainerThatWasMovedGoesWhereItIsBest) {
  ClusterMaker cluster = WithHosts(3);
  cluster.Up("shop", R"({"web":{"image":"a"}})");
  cluster.Settle();
  const std::string to = cluster.HostsOf("web")[0] == "h3" ? "h2" : "h3";
  cluster.Want("shop",
               {.release = cluster.last_release(),
                .moves = {{{"web", 1}, {.to = to, .revision = cluster.view().revision()}}}});
  cluster.Settle();
  const auto moves = cluster.view().apps().at(model::AppId("shop")).desired->moves;
  cluster.Up("busy", R"({"job":{"image":"a","deploy":{"replicas":9,"placement":)"
                     R"({"constraints":["node.hostname == )" +
                         to + R"("]}}}})");
  cluster.Settle();
  cluster.Up("shop", R"({"web":{"image":"b"}})");
  cluster.Want("shop", {.release = cluster.last_release(), .moves = moves});
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("web"), SizeIs(1));
  EXPECT_NE(cluster.HostsOf("web")[0], to);
}

TEST(RolloutTest, AHostThatWasAwayForAMomentKeepsItsContainerAlthoughTheSuccessorIsReady) {
  ClusterMaker cluster = WithHosts(3);
  cluster.Up("shop", R"({"web":{"image":"nginx"}})");
  cluster.Settle();
  const auto before = cluster.HostsOf("web");
  cluster.Lose(before[0]);
  cluster.Step();
  cluster.Obey();
  ASSERT_THAT(cluster.HostsOf("web"), SizeIs(2));
  cluster.Return(before[0]);
  cluster.Settle();
  EXPECT_EQ(cluster.HostsOf("web"), before);
}

TEST(RolloutTest, AMoveToAHostThatCanNotHaveTheContainerIsLeftOut) {
  ClusterMaker cluster = WithHosts(2);
  cluster.Up("shop", R"({"web":{"image":"nginx"}})");
  cluster.Settle();
  const auto before = cluster.IdsOf("web");
  cluster.Want("shop",
               {.release = cluster.last_release(),
                .moves = {{{"web", 1}, {.to = "h9", .revision = cluster.view().revision()}}}});
  cluster.Settle();
  EXPECT_EQ(cluster.IdsOf("web"), before);
}

TEST(RolloutTest, WhatFailsMakesRoomForTheNextRelease) {
  ClusterMaker cluster = WithHosts(1);
  const auto web = [](const std::string& image) {
    return R"({"web":{"image":")" + image +
           R"(","deploy":{"resources":{"reservations":{"cpus":1.5}}}}})";
  };
  cluster.fails["web"] = 1;
  cluster.Up("shop", web("a:1"));
  cluster.Settle();
  ASSERT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kFailed);
  cluster.Up("shop", web("a:2"));
  cluster.Settle();
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kReady);
  EXPECT_THAT(cluster.ImagesOf("web"), ElementsAre("a:2"));
}

TEST(RolloutTest, IfTheReleaseBeforeFailsTooThatIsSaid) {
  ClusterMaker cluster = WithHosts(2);
  cluster.Up("shop", R"({"web":{"image":"a"}})");
  cluster.Settle();
  const int64_t first = cluster.last_release();
  cluster.fails["web"] = first + 1;
  cluster.Up("shop", R"({"web":{"image":"b"}})");
  for (int turn = 0;
       turn < 10 && cluster.StatusOf("shop").step != RolloutStatus::Step::kRollingBack; ++turn) {
    cluster.Step();
    cluster.Obey();
  }
  ASSERT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kRollingBack);
  for (const auto& [name, container] : std::map(cluster.view().tasks())) {
    if (container.allocation && container.allocation->release == first) {
      cluster.Say(name, {.phase = model::Phase::kFailed, .message = "lost its database"});
    }
  }
  cluster.Step();
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kRollingBack);
  EXPECT_THAT(cluster.StatusOf("shop").stuck, HasSubstr("lost its database"));
}

}  // namespace
}  // namespace keelson
