#include <set>

#include "cluster/schedule/planner.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson {
namespace {

using keelson::testing::ClusterMaker;
using model::Phase;
using model::RolloutStatus;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

constexpr char kWebServices[] = R"({"web":{"image":"nginx"}})";

ClusterMaker ThreeHosts() {
  ClusterMaker cluster;
  for (const char* name : {"h1", "h2", "h3"}) cluster.Host(name);
  return cluster;
}

TEST(ScheduleTest, ThreeContainersGoToThreeHosts) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", R"({"web":{"image":"nginx","deploy":{"replicas":3}}})");
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("web"), UnorderedElementsAre("h1", "h2", "h3"));
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kReady);
}

TEST(ScheduleTest, AServiceBeginsWhenWhatItDependsOnIsDone) {
  ClusterMaker cluster = ThreeHosts();
  cluster.ends["migrate"] = true;
  cluster.Up("shop", R"({
      "db":{"image":"postgres"},
      "migrate":{"image":"app","depends_on":{"db":{"condition":"service_healthy"}}},
      "web":{"image":"app",
             "depends_on":{"migrate":{"condition":"service_completed_successfully"}}}})");
  cluster.Step();
  EXPECT_THAT(cluster.HostsOf("migrate"), IsEmpty());
  cluster.Obey();
  cluster.Step();
  EXPECT_EQ(cluster.HostsOf("migrate").size(), 1u);
  EXPECT_THAT(cluster.HostsOf("web"), IsEmpty());
  cluster.Settle();
  EXPECT_EQ(cluster.HostsOf("web").size(), 1u);
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kReady);
}

TEST(ScheduleTest, WhatRanOnALostHostRunsElsewhere) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  const std::string host = cluster.HostsOf("web")[0];
  cluster.Lose(host);
  cluster.Settle();
  ASSERT_EQ(cluster.HostsOf("web").size(), 1u);
  EXPECT_NE(cluster.HostsOf("web")[0], host);
}

TEST(ScheduleTest, WhatRanOnALostHostStaysThereWhileTheHostIsAwaited) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  const std::string host = cluster.HostsOf("web")[0];
  cluster.Await(host, true);
  cluster.Lose(host);
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("web"), ElementsAre(host));
  EXPECT_EQ(cluster.StatusOf("shop").waiting.size(), 1u);
  cluster.Await(host, false);
  cluster.Settle();
  ASSERT_EQ(cluster.HostsOf("web").size(), 1u);
  EXPECT_NE(cluster.HostsOf("web")[0], host);
}

TEST(ScheduleTest, ASuccessorThatRunsIsNotGivenUpForAnAwaitedHost) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  const std::string host = cluster.HostsOf("web")[0];
  cluster.Lose(host);
  cluster.Step();
  cluster.Obey();
  // By another scheduler, which has just begun.
  cluster.Await(host, true);
  cluster.Step();
  ASSERT_EQ(cluster.HostsOf("web").size(), 1u);
  EXPECT_NE(cluster.HostsOf("web")[0], host);
}

TEST(ScheduleTest, AHostThatReturnsBeforeItsSuccessorIsReadyKeepsItsContainer) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  const std::string host = cluster.HostsOf("web")[0];
  cluster.Lose(host);
  cluster.Step();
  EXPECT_EQ(cluster.HostsOf("web").size(), 2u);
  cluster.Return(host);
  cluster.Step();
  EXPECT_THAT(cluster.HostsOf("web"), ElementsAre(host));
}

TEST(ScheduleTest, AJobThatHadEndedIsNotRunAgainWhenItsHostIsLost) {
  ClusterMaker cluster = ThreeHosts();
  cluster.ends["job"] = true;
  cluster.Up("shop", R"({"job":{"image":"app"}})");
  cluster.Settle();
  const std::string host = cluster.HostsOf("job")[0];
  cluster.Lose(host);
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("job"), ElementsAre(host));
}

TEST(ScheduleTest, AServiceIsNotStartedOnAnEmptyCopyOfItsVolume) {
  ClusterMaker cluster;
  cluster.Host("h1", {"shop_data"});
  cluster.Host("h2");
  const std::string db =
      R"({"db":{"image":"postgres","volumes":[{"type":"volume","source":"shop_data","target":"/d"}]}})";
  cluster.Up("shop", db);
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("db"), ElementsAre("h1"));
  cluster.Lose("h1");
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("db"), ElementsAre("h1"));
  ASSERT_EQ(cluster.StatusOf("shop").waiting.size(), 1u);
  EXPECT_THAT(cluster.StatusOf("shop").waiting[0].reason, HasSubstr("which is on h1"));

  cluster.Want("shop",
               {.release = cluster.last_release(), .new_volumes = {"shop_data"}, .attempt = 1});
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("db"), Contains("h2"));
}

TEST(ScheduleTest, TheNewContainerIsReadyBeforeTheOldOneGoes) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  cluster.Up("shop", R"({"web":{"image":"nginx:2"}})");
  cluster.Step();
  EXPECT_EQ(cluster.HostsOf("web").size(), 2u);
  cluster.Settle();
  EXPECT_EQ(cluster.HostsOf("web").size(), 1u);
  EXPECT_EQ(cluster.StatusOf("shop").good, cluster.last_release());
}

TEST(ScheduleTest, TwoContainersNeverHaveOneVolumeWhileAServiceIsReplaced) {
  ClusterMaker cluster;
  cluster.Host("h1", {"shop_data"});
  const std::string mount = R"("volumes":[{"type":"volume","source":"shop_data","target":"/d"}])";
  cluster.Up("shop", R"({"db":{"image":"postgres:1",)" + mount + "}}");
  cluster.Settle();
  cluster.Up("shop", R"({"db":{"image":"postgres:2",)" + mount + "}}");
  cluster.Step();
  EXPECT_THAT(cluster.HostsOf("db"), IsEmpty());
  cluster.Step();
  EXPECT_THAT(cluster.HostsOf("db"), IsEmpty()) << "the old container has not ended";
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("db"), ElementsAre("h1"));
}

TEST(ScheduleTest, AServiceThatDidNotChangeIsLeftAlone) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", R"({"db":{"image":"postgres"},"web":{"image":"a"}})");
  cluster.Settle();
  std::set<model::TaskId> before;
  for (const auto& [name, container] : cluster.view().tasks()) before.insert(name);
  cluster.Up("shop", R"({"db":{"image":"postgres"},"web":{"image":"b"}})");
  cluster.Settle();
  int kept = 0;
  for (const auto& [name, container] : cluster.view().tasks()) {
    if (before.contains(name)) ++kept;
  }
  EXPECT_EQ(kept, 1);
}

TEST(ScheduleTest, AReleaseThatFailsIsUndoneAsAWhole) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", R"({"api":{"image":"a"},"web":{"image":"a"}})");
  cluster.Settle();
  const int64_t good = cluster.last_release();
  cluster.fails["web"] = good + 1;
  cluster.Up("shop", R"({"api":{"image":"b"},"web":{"image":"b"}})");
  cluster.Settle();
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kRolledBack);
  EXPECT_THAT(cluster.StatusOf("shop").message, HasSubstr("web"));
  for (const auto& [name, container] : cluster.view().tasks()) {
    EXPECT_EQ(container.allocation->spec->image, "a") << name.allocation.str();
  }
}

TEST(ScheduleTest, ADrainedHostIsLeftOnceTheSuccessorsAreReady) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  const std::string host = cluster.HostsOf("web")[0];
  cluster.Settings(host, {.availability = model::Availability::kDrained});
  cluster.Step();
  EXPECT_EQ(cluster.HostsOf("web").size(), 2u);
  cluster.Settle();
  ASSERT_EQ(cluster.HostsOf("web").size(), 1u);
  EXPECT_NE(cluster.HostsOf("web")[0], host);
}

TEST(ScheduleTest, WhatCantBePlacedSaysWhyForEachHost) {
  ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Host("h2");
  cluster.Settings("h2", {.availability = model::Availability::kCordoned});
  cluster.Up(
      "shop",
      R"({"web":{"image":"a","deploy":{"placement":{"constraints":["node.labels.disk == ssd"]}}}})");
  cluster.Settle();
  ASSERT_EQ(cluster.StatusOf("shop").waiting.size(), 1u);
  EXPECT_EQ(cluster.StatusOf("shop").waiting[0].reason,
            "h1 does not meet node.labels.disk == ssd; h2 is cordoned");
}

TEST(ScheduleTest, AGlobalServiceFollowsTheHosts) {
  ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Up("watch", R"({"agent":{"image":"a","deploy":{"mode":"global"}}})");
  cluster.Settle();
  cluster.Host("h2");
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("agent"), UnorderedElementsAre("h1", "h2"));
  cluster.Lose("h2");
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("agent"), UnorderedElementsAre("h1", "h2"));
  EXPECT_EQ(cluster.StatusOf("watch").step, RolloutStatus::Step::kReady);
}

TEST(ScheduleTest, DownLeavesNothingInTheStore) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  cluster.Down("shop");
  cluster.Settle();
  EXPECT_THAT(cluster.view().tasks(), IsEmpty());
  EXPECT_THAT(cluster.view().apps(), IsEmpty());
}

TEST(ScheduleTest, ServicesThatShareANetworkStayTogether) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", R"({"vpn":{"image":"a"},"app":{"image":"b","network_mode":"service:vpn"}})");
  cluster.Settle();
  EXPECT_EQ(cluster.HostsOf("app"), cluster.HostsOf("vpn"));
  cluster.Lose(cluster.HostsOf("vpn")[0]);
  cluster.Settle();
  EXPECT_EQ(cluster.HostsOf("app"), cluster.HostsOf("vpn"));
}

TEST(ScheduleTest, AContainerThatItsHostRefusesRunsOnAnother) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Step();
  const auto first = cluster.view().tasks().begin()->first;
  cluster.Say(first, {.phase = Phase::kFailed, .health = model::Health::kRefusedRepeatedly});
  cluster.Settle();
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kReady);
  ASSERT_EQ(cluster.HostsOf("web").size(), 1u);
  EXPECT_NE(cluster.HostsOf("web")[0], first.host);
}

TEST(ScheduleTest, AHostThatRefusedAContainerLongAgoIsTriedAgain) {
  ClusterMaker cluster = ThreeHosts();
  const auto refuse_newest = [&cluster] {
    for (const auto& [name, container] : cluster.view().tasks()) {
      if (!container.allocation || container.status) continue;
      const model::TaskId refused = name;
      cluster.Say(refused, {.phase = Phase::kFailed, .health = model::Health::kRefusedRepeatedly});
      return;
    }
  };
  const auto home = [&cluster] {
    for (const auto& [name, container] : cluster.view().tasks()) {
      if (container.status && container.status->ready() &&
          cluster.view().hosts().at(name.host).live) {
        return name.host;
      }
    }
    return std::string();
  };
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  const std::string first = home();
  cluster.Lose(first);
  cluster.Step();
  refuse_newest();
  cluster.Settle();
  const std::string second = home();
  ASSERT_NE(second, "");
  cluster.Return(first);
  cluster.Settle();
  cluster.Lose(second);
  // Now it is the first one that refuses it.
  cluster.Step();
  refuse_newest();
  cluster.Settle();
  EXPECT_NE(home(), "") << "the host that had refused it before can have it";
}

// Two services that have to be together, one of which its host can't have.
TEST(ScheduleTest, WhatHasToBeTogetherDoesNotGoBackToAHostThatRefusedIt) {
  for (const size_t hosts : {2, 1}) {
    ClusterMaker cluster;
    for (size_t i = 1; i <= hosts; ++i) cluster.Host("h" + std::to_string(i));
    cluster.Up("shop", R"({"other":{"image":"a"},)"
                       R"("web":{"image":"a","networks":{"lan":{"ipv4_address":"172.31.5.9"}}}})");
    std::string first;
    for (int turn = 0; turn < 60; ++turn) {
      cluster.Step();
      const auto containers = cluster.view().tasks();
      for (const auto& [name, container] : containers) {
        if (!container.allocation || container.status || container.allocation->service() != "web")
          continue;
        if (first.empty()) first = name.host;
        if (name.host != first) continue;
        cluster.Say(name, {.phase = Phase::kFailed, .health = model::Health::kRefusedRepeatedly});
      }
      cluster.Obey();
    }
    EXPECT_LE(cluster.view().revision(), 40) << "it comes to rest";
    const bool moves = hosts > 1;
    EXPECT_EQ(cluster.StatusOf("shop").step,
              moves ? RolloutStatus::Step::kReady : RolloutStatus::Step::kFailed);
    EXPECT_EQ(cluster.HostsOf("web") == std::vector{first}, !moves);
    EXPECT_EQ(cluster.HostsOf("web"), cluster.HostsOf("other"));
  }
}

TEST(ScheduleTest, AHostPortThatAnotherProgramHoldsIsToldWithItsHolder) {
  ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Up("shop",
             R"({"web":{"image":"a","ports":[{"target":80,"published":8080,"mode":"host"}]}})");
  cluster.Step();
  cluster.Say(
      cluster.view().tasks().begin()->first,
      {.phase = Phase::kFailed, .health = model::Health::kRefusedRepeatedly, .message = "in use"});
  cluster.HoldPort("h1", 8080, "nginx");
  cluster.Step();
  ASSERT_EQ(cluster.StatusOf("shop").waiting.size(), 1u);
  EXPECT_EQ(cluster.StatusOf("shop").waiting[0].reason, "h1 has port 8080 taken by nginx");
}

TEST(ScheduleTest, AContainerThatEveryHostRefusesHasFailed) {
  ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Up("shop", kWebServices);
  cluster.Step();
  cluster.Say(
      cluster.view().tasks().begin()->first,
      {.phase = Phase::kFailed, .health = model::Health::kRefusedRepeatedly, .message = "no room"});
  cluster.Settle();
  EXPECT_EQ(cluster.StatusOf("shop").message, "web on h1: no room");
}

TEST(ScheduleTest, AReleaseThatFailedIsTriedAgainWhenItIsAskedForAgain) {
  ClusterMaker cluster = ThreeHosts();
  cluster.fails["web"] = 1;
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  ASSERT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kFailed);
  cluster.fails.clear();
  cluster.Want("shop", {.release = 1, .attempt = 1});
  cluster.Settle();
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kReady);
  EXPECT_EQ(cluster.HostsOf("web").size(), 1u);
}

TEST(ScheduleTest, WhileARollOutIsPausedTheOldContainersStay) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  cluster.Up("shop", R"({"web":{"image":"nginx:2"}})");
  cluster.Want("shop", {.release = 2, .paused = true});
  cluster.Settle();
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kPaused);
  EXPECT_EQ(cluster.ImagesOf("web"), std::vector<std::string>{"nginx"});
  cluster.Want("shop", {.release = 2});
  cluster.Settle();
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kReady);
  EXPECT_EQ(cluster.ImagesOf("web"), std::vector<std::string>{"nginx:2"});
}

TEST(ScheduleTest, ARenewedServiceGetsNewContainersAndOthersKeepTheirs) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", R"({"db":{"image":"postgres"},"web":{"image":"nginx"}})");
  cluster.Settle();
  const auto web = cluster.IdsOf("web");
  const auto db = cluster.IdsOf("db");
  cluster.Want("shop", {.release = 1, .renewed = {{"web", 1}}});
  cluster.Settle();
  EXPECT_NE(cluster.IdsOf("web"), web);
  EXPECT_EQ(cluster.IdsOf("db"), db);
}

TEST(ScheduleTest, ARunBeginsOnceAndGoesWithItsKey) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("shop", kWebServices);
  cluster.Settle();
  cluster.Run("shop", "web-run-1", R"({"image":"nginx","command":["true"]})");
  cluster.ends["web-run-1"] = true;
  cluster.Settle();
  ASSERT_EQ(cluster.HostsOf("web-run-1").size(), 1u);
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kReady);
  cluster.Lose(cluster.HostsOf("web-run-1")[0]);
  cluster.Settle();
  EXPECT_EQ(cluster.HostsOf("web-run-1").size(), 1u);
  cluster.EndRun("shop", "web-run-1");
  cluster.Settle();
  EXPECT_THAT(cluster.HostsOf("web-run-1"), IsEmpty());
}

TEST(ScheduleTest, AnApplicationWithAddressesOfItsOwnStaysOnOneHost) {
  ClusterMaker cluster = ThreeHosts();
  const std::string services = R"({"db":{"image":"postgres","networks":{"own":{}}},
      "web":{"image":"nginx","networks":{"own":{"ipv4_address":"172.30.0.9"}},
             "deploy":{"replicas":2}}})";
  cluster.Up("mail", services);
  cluster.Settle();
  const std::string host = cluster.HostsOf("db")[0];
  EXPECT_THAT(cluster.HostsOf("web"), ElementsAre(host, host));
  cluster.Settings(host, {.availability = model::Availability::kDrained});
  cluster.Settle();
  const std::string next = cluster.HostsOf("db")[0];
  EXPECT_NE(next, host);
  EXPECT_THAT(cluster.HostsOf("web"), ElementsAre(next, next));
}

TEST(ScheduleTest, AServiceThatReservesNothingCountsWithWhatItUses) {
  ClusterMaker cluster = ThreeHosts();
  cluster.Up("heavy", R"({"eater":{"image":"a"}})");
  cluster.Settle();
  const model::TaskId eater = cluster.view().tasks().begin()->first;
  cluster.Say(
      eater,
      {.phase = Phase::kRunning, .health = model::Health::kReady, .memory = int64_t{3} << 30});
  cluster.Up("light", R"({"a":{"image":"a"},"b":{"image":"a"},"c":{"image":"a"},)"
                      R"("d":{"image":"a"}})");
  cluster.Settle();
  for (const char* service : {"a", "b", "c", "d"}) {
    EXPECT_NE(cluster.HostsOf(service)[0], eater.host);
  }
}

TEST(ScheduleTest, AMoreImportantServiceTakesThePlaceOfALessImportantOne) {
  ClusterMaker cluster;
  cluster.Host("h1");
  const auto spec = [](const std::string& priority) {
    return R"({"image":"a","x-priority":)" + priority +
           R"(,"deploy":{"replicas":2,"resources":{"reservations":{"cpus":0.9}}}})";
  };
  cluster.Up("batch", R"({"job":)" + spec("20") + "}");
  cluster.Settle();
  ASSERT_EQ(cluster.HostsOf("job").size(), 2u);
  cluster.Up("shop", R"({"web":)" + spec("70") + "}");
  cluster.Settle();
  EXPECT_EQ(cluster.HostsOf("web").size(), 2u);
  EXPECT_THAT(cluster.HostsOf("job"), IsEmpty());
  EXPECT_EQ(cluster.StatusOf("shop").step, RolloutStatus::Step::kReady);
  ASSERT_EQ(cluster.StatusOf("batch").waiting.size(), 2u);
  EXPECT_EQ(cluster.StatusOf("batch").waiting[0].reason, "h1 has too few free CPUs");
  cluster.Down("shop");
  cluster.Settle();
  EXPECT_EQ(cluster.HostsOf("job").size(), 2u);
}

}  // namespace
}  // namespace keelson
