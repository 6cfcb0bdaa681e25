// A rollout must end although a container has lost the network that it shares.
#include "cluster/status/goals.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson {
namespace {

class SidecarsTest : public ::testing::Test {
 protected:
  SidecarsTest() {
    cluster_.Host("h1");
    Deploy("web:1");
    for (const char* const sidecar : {"side", "last"})
      Report(sidecar, {.phase = model::Phase::kRunning, .container = "c"});
  }
  void Deploy(const std::string& image) {
    cluster_.Up("shop", R"({"vpn":{"image":"a"},"side":{"image":"a","network_mode":"service:vpn"},
        "last":{"image":"a","network_mode":"service:side"},"web":{"image":")" +
                            image + "\"}}");
    cluster_.Settle();
  }
  void Report(const std::string& service, const model::TaskStatus& status) {
    cluster_.Say({"h1", model::AllocationId(cluster_.IdsOf(service).at(0))}, status);
  }
  void ExpectAnEndWithoutSidecars(const std::string& cause) {
    const model::RolloutStatus& status = cluster_.StatusOf("shop");
    ASSERT_EQ(status.step, model::RolloutStatus::Step::kReady);
    EXPECT_EQ(status.failing.at("side"), "side: shares the network of vpn, which " + cause);
    EXPECT_EQ(status.failing.at("last"), "last: shares the network of vpn, which " + cause);
  }

  testing::ClusterMaker cluster_;
};

TEST_F(SidecarsTest, ARolloutEndsWhileTheOwnerIsStopped) {
  model::DesiredState desired{.release = 1, .attempt = 1};
  desired.stopped_services = {"vpn"};
  cluster_.Want("shop", desired);
  cluster_.Settle();
  ExpectAnEndWithoutSidecars("is stopped");
}

TEST_F(SidecarsTest, ARolloutEndsAfterTheOwnerHasExited) {
  Report("vpn", {.phase = model::Phase::kComplete, .container = "c"});
  Deploy("web:2");
  ExpectAnEndWithoutSidecars("has exited");
}

TEST_F(SidecarsTest, AnUpdateOfAnotherServiceEndsWhileTheOwnerFails) {
  Report("vpn", {.phase = model::Phase::kFailed, .container = "c"});
  cluster_.fails["vpn"] = 2;
  Deploy("web:2");
  ExpectAnEndWithoutSidecars("fails");
}

TEST_F(SidecarsTest, ARolloutWaitsForTheSidecarsOfARunningOwner) {
  Deploy("web:2");
  EXPECT_EQ(cluster_.StatusOf("shop").step, model::RolloutStatus::Step::kRolling);
}

TEST_F(SidecarsTest, ADrainDoesNotWaitForTheSidecarsOfAStoppedOwner) {
  Report("vpn", {.phase = model::Phase::kStopped, .container = "c"});
  cluster_.Host("h2");
  cluster_.Allocate("shop", "web", "h2", testing::SpecOf(R"({"image":"a"})"));
  cluster_.Put(cluster_keys::kScheduler, "h1");
  EXPECT_TRUE(std::holds_alternative<status::Blocked>(
      status::Drained(cluster_.view(), "h2", cluster_.now())));
}

}  // namespace
}  // namespace keelson
