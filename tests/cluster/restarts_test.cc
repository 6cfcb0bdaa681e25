// The restarts that the agent performs itself, and the steps before a container's first start.
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

class RestartsTest : public testing::ContainersFixture {
 protected:
  void Start(const std::string& policy) {
    Want({Web("a", R"({"image":"nginx","all_keys":true,"deploy":{"restart_policy":{)"
                   R"("condition":"on-failure",)" +
                       policy + "}}}")});
  }
  void Crash() {
    engine_.Exit(kWeb, 1);
    SendEvent(kWeb);
  }
  bool Runs() { return states_.at("a").running; }
};

TEST_F(RestartsTest, AContainerRestartsAfterItsDelay) {
  Start(R"("delay":30000000000)");
  Crash();
  Run(absl::Seconds(29));
  EXPECT_FALSE(Runs());
  Run(absl::Seconds(2));
  EXPECT_TRUE(Runs());
}

TEST_F(RestartsTest, TheDelayDoesNotHoldUpARemoval) {
  Start(R"("delay":30000000000)");
  Crash();
  Want({});
  EXPECT_EQ(engine_.Find(kWeb), nullptr);
}

TEST_F(RestartsTest, OnlyTheAttemptsWithinTheWindowCount) {
  Start(R"("max_attempts":1,"window":60000000000)");
  Crash();
  Run(absl::Seconds(61));
  Crash();
  Run(absl::Seconds(5));
  ASSERT_TRUE(Runs());
  Crash();
  Run(absl::Minutes(2));
  EXPECT_EQ(states_.at("a").phase, model::Phase::kFailed);
}

TEST_F(RestartsTest, AStoppedContainerThatExitsRightAfterItsStartRunsOnlyOnce) {
  model::Allocation job = Web("a", R"({"image":"nginx"})");
  Want({job});
  job.stopped = true;
  Want({job});
  Run(absl::Seconds(5));
  engine_.ExitAtNextStart();
  job.stopped = false;
  Want({job});
  Run(absl::Seconds(5));
  EXPECT_EQ(engine_.Find(kWeb)->starts, 2);
}

class UnhealthyTest : public RestartsTest {
 protected:
  // Returns the id of the container.
  std::string TurnUnhealthy(const std::string& members) {
    Want({Web("a", R"({"image":"nginx","all_keys":true,)" + members + "}")});
    std::string id = engine_.Find(kWeb)->id;
    engine_.SetHealth(kWeb, "unhealthy");
    SendEvent(kWeb);
    Run(absl::Seconds(20));
    return id;
  }
  static std::string Policy(const std::string& condition) {
    return R"("deploy":{"restart_policy":{"delay":5000000000,"condition":")" + condition + R"("}})";
  }
};

TEST_F(UnhealthyTest, AContainerThatFollowsSwarmIsReplaced) {
  const std::string first = TurnUnhealthy(R"("swarm":true,)" + Policy("on-failure"));
  EXPECT_TRUE(Runs());
  EXPECT_NE(engine_.Find(kWeb)->id, first);
}

TEST_F(UnhealthyTest, WithoutRestartsItIsStoppedAndHasFailed) {
  TurnUnhealthy(R"("swarm":true,)" + Policy("none"));
  EXPECT_EQ(states_.at("a").phase, model::Phase::kFailed);
  EXPECT_THAT(states_.at("a").message, ::testing::HasSubstr("health check"));
}

TEST_F(UnhealthyTest, AnyOtherContainerKeepsRunning) {
  TurnUnhealthy(Policy("any"));
  EXPECT_TRUE(Runs());
  EXPECT_EQ(engine_.Find(kWeb)->starts, 1);
}

using PreStartTest = testing::ContainersFixture;

constexpr char kWithStep[] = R"({"image":"nginx","pre_start":[{"command":["migrate"]}]})";

TEST_F(PreStartTest, TheContainerStartsOnlyAfterItsStepHasSucceeded) {
  Want({Web("a", kWithStep)});
  const std::string step = "keelson-pre-start-" + engine_.Find(kWeb)->id.substr(0, 32);
  EXPECT_FALSE(states_.at("a").running);
  engine_.Exit(step, 3);
  Run(absl::Milliseconds(200));
  EXPECT_THAT(states_.at("a").message, ::testing::HasSubstr("pre_start[0] exited with code 3"));
  Run(absl::Seconds(2));
  engine_.Exit(step, 0);
  Run(absl::Milliseconds(200));
  EXPECT_TRUE(states_.at("a").running);
  EXPECT_EQ(engine_.Find(step), nullptr);
}

// A program may exit with 0 on the SIGTERM of an engine that stops, without having finished.
TEST_F(PreStartTest, AStepRunsAgainIfTheEngineHasRestartedMeanwhile) {
  Want({Web("a", kWithStep)});
  const std::string step = "keelson-pre-start-" + engine_.Find(kWeb)->id.substr(0, 32);
  engine_.Exit(step, 0);
  containers_->OnEventsEnded(absl::OkStatus());
  Run(absl::Seconds(1));
  ASSERT_EQ(engine_.Find(kWeb)->starts, 0);
  engine_.Exit(step, 0);
  Run(absl::Seconds(1));
  EXPECT_TRUE(states_.at("a").running);
}

TEST_F(PreStartTest, AStepEndsWithItsAllocation) {
  Want({Web("a", kWithStep)});
  const std::string step = "keelson-pre-start-" + engine_.Find(kWeb)->id.substr(0, 32);
  Want({});
  Run(absl::Seconds(1));
  EXPECT_EQ(engine_.Find(step), nullptr);
  EXPECT_EQ(engine_.Find(kWeb), nullptr);
}

}  // namespace
}  // namespace keelson
