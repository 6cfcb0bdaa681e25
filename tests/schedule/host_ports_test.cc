// Services that take a port of their host: one on each, and the old container ends first.
#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson {
namespace {

class HostPortsTest : public ::testing::Test {
 protected:
  HostPortsTest() {
    for (const char* name : {"h1", "h2", "h3"}) cluster_.Host(name);
  }

  void Up(const std::string& image, int replicas, int port = 8080, int parallelism = 1) {
    cluster_.Up("shop", absl::StrCat(R"({"web":{"image":")", image, R"(","deploy":{"replicas":)",
                                     replicas, R"(,"update_config":{"parallelism":)", parallelism,
                                     R"(}},"ports":[{"target":80,"mode":"host","published":)", port,
                                     "}]}}"));
  }

  // Follows a roll-out in which agents are slower than the scheduler.
  int FewestThatServe() {
    int fewest = 3;
    for (int turn = 1; turn <= 60; ++turn) {
      cluster_.Step();
      int serve = 0;
      for (const auto& [name, container] : cluster_.view().tasks()) {
        serve += container.allocation && container.status && container.status->ready() ? 1 : 0;
      }
      fewest = std::min(fewest, serve);
      if (turn % 4 == 0) cluster_.Obey();
    }
    return fewest;
  }

  void ExpectOneOnEachHost(const std::string& image) {
    EXPECT_THAT(cluster_.HostsOf("web"), ::testing::ElementsAre("h1", "h2", "h3"));
    EXPECT_THAT(cluster_.ImagesOf("web"), ::testing::Each(image));
  }

  keelson::testing::ClusterMaker cluster_;
};

TEST_F(HostPortsTest, AReplicaWaitsRatherThanGoingWhereAnotherOneHasThePort) {
  cluster_.HoldPort("h1", 8080, "nginx");
  Up("a", 3);
  cluster_.Settle();
  EXPECT_THAT(cluster_.HostsOf("web"), ::testing::ElementsAre("h2", "h3"));
  ASSERT_EQ(cluster_.StatusOf("shop").waiting.size(), 1u);
  EXPECT_EQ(cluster_.StatusOf("shop").waiting[0].reason,
            "h1 has port 8080 taken by nginx; h2, h3 have port 8080 taken by shop/web");
  cluster_.Host("h1");  // nginx has ended
  cluster_.Settle();
  ExpectOneOnEachHost("a");
}

TEST_F(HostPortsTest, ARefusedReplicaStaysOnTheOnlyHostWithoutAnotherOne) {
  Up("a", 3);
  cluster_.Step();
  const model::TaskId refused = cluster_.view().tasks().begin()->first;
  cluster_.Say(refused, {.phase = model::Phase::kFailed, .health = model::Health::kRefused});
  cluster_.Settle();
  ExpectOneOnEachHost("a");
}

TEST_F(HostPortsTest, AnUpdateEndsOneReplicaAfterTheOther) {
  Up("a", 3);
  cluster_.Settle();
  Up("b", 3);
  EXPECT_EQ(FewestThatServe(), 2);
  ExpectOneOnEachHost("b");
}

TEST_F(HostPortsTest, AnUpdateToAnotherPortEndsAsManyAtATimeAsItMay) {
  Up("a", 3);
  cluster_.Settle();
  Up("b", 3, 9090, /*parallelism=*/2);
  EXPECT_EQ(FewestThatServe(), 1);
  ExpectOneOnEachHost("b");
}

TEST_F(HostPortsTest, AReleaseThatFailsCostsOneReplica) {
  Up("a", 3);
  cluster_.Settle();
  Up("b", 3);
  cluster_.fails["web"] = cluster_.last_release();
  EXPECT_EQ(FewestThatServe(), 2);
  ExpectOneOnEachHost("a");
}

TEST_F(HostPortsTest, AReplicaWithoutAHostDoesNotHoldUpTheUpdateOfTheOthers) {
  Up("a", 4);
  cluster_.Settle();
  Up("b", 4);
  cluster_.Settle();
  ExpectOneOnEachHost("b");
}

}  // namespace
}  // namespace keelson
