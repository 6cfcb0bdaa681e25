// How an agent reconciles its containers, and what it reports about them.
#include <algorithm>

#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

using model::Phase;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

using ContainersTest = testing::ContainersFixture;

TEST_F(ContainersTest, WhatIsWantedRunsAndIsReadyOnceItHasStayedUp) {
  Want({Web("a", R"({"image":"nginx"})")});
  ASSERT_NE(engine_.Find(kWeb), nullptr);
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
  EXPECT_EQ(states_["a"].phase, Phase::kRunning);
  EXPECT_FALSE(states_["a"].ready());
  EXPECT_THAT(states_["a"].address, HasSubstr("10.210.1."));
  Run(absl::Seconds(2));
  EXPECT_TRUE(states_["a"].ready());
}

TEST_F(ContainersTest, AContainerWithoutAnAllocationIsDrainedAndThenRemoved) {
  Want({Web("a", R"({"image":"nginx"})")});
  Run(absl::Seconds(2));
  Want({});
  EXPECT_TRUE(draining_);
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
  EXPECT_FALSE(states_["a"].ready());
  Run(absl::Seconds(3));
  EXPECT_EQ(engine_.Find(kWeb), nullptr);
  EXPECT_THAT(states_, IsEmpty());
}

TEST_F(ContainersTest, AContainerThatIsCreatedDuringAResyncIsNotForgotten) {
  constexpr int kMany = 40;
  std::vector<model::Allocation> all;
  for (int slot = 1; slot <= kMany; ++slot) {
    all.push_back(Web(std::to_string(slot), R"({"image":"nginx"})"));
    all.back().slot.number = slot;
  }
  const model::Allocation last = all.back();
  all.pop_back();
  Want(all);
  // It asks for each one on its list, which takes longer than to make another.
  containers_->Resync();
  all.push_back(last);
  Want(all);
  Run(absl::Seconds(1));
  // Whoever makes a container asks whether its name is free.
  const auto& asked = engine_.asked();
  EXPECT_EQ(std::count(asked.begin(), asked.end(), "GET /containers/shop-web-40/json"), 1);
}

TEST_F(ContainersTest, AJobThatEndsWithZeroIsComplete) {
  Want({Web("a", R"({"image":"nginx"})")});
  engine_.Exit(kWeb, 0);
  SendEvent(kWeb);
  EXPECT_EQ(states_["a"].phase, Phase::kComplete);
}

TEST_F(ContainersTest, AServiceThatEndsWithAnErrorHasFailed) {
  Want({Web("a", R"({"image":"nginx"})")});
  engine_.Exit(kWeb, 3);
  SendEvent(kWeb);
  EXPECT_EQ(states_["a"].phase, Phase::kFailed);
  EXPECT_EQ(states_["a"].message, "exited with code 3");
}

TEST_F(ContainersTest, OneThatEndsAgainAndAgainIsFailingAlthoughTheEngineRestartsIt) {
  Want({Web("a", R"({"image":"nginx","restart":"always"})")});
  for (int i = 0; i < 3; ++i) {
    engine_.Exit(kWeb, 9);
    SendEvent(kWeb, 9);
  }
  EXPECT_EQ(states_["a"].exit_code, 9);
  EXPECT_TRUE(states_["a"].failing());
  EXPECT_THAT(states_["a"].message, HasSubstr("exited 3 times, last with code 9"));
  Run(absl::Seconds(30));
  EXPECT_FALSE(states_["a"].failing());
}

TEST_F(ContainersTest, OneThatHasEndedBeforeIsReadyOnceItHasStayedUpForLonger) {
  Want({Web("a", R"({"image":"nginx","restart":"always"})")});
  engine_.Exit(kWeb, 3);
  SendEvent(kWeb);
  Run(absl::Seconds(5));
  EXPECT_FALSE(states_["a"].ready());
  Run(absl::Seconds(10));
  EXPECT_TRUE(states_["a"].ready());
}

TEST_F(ContainersTest, ItsOwnHealthCheckDecidesWhetherAContainerIsReady) {
  Want({Web("a", R"({"image":"nginx","healthcheck":{"test":["CMD","true"]}})")});
  Run(absl::Seconds(30));
  EXPECT_FALSE(states_["a"].ready());
  engine_.SetHealth(kWeb, "healthy");
  SendEvent(kWeb);
  EXPECT_TRUE(states_["a"].ready());
}

constexpr char kWithStartInterval[] = R"({"image":"nginx","healthcheck":{"test":["CMD","true"],)"
                                      R"("start_interval":1000000000,"start_period":60000000000}})";

TEST_F(ContainersTest, TheAgentChecksAtTheStartIntervalIfTheEngineDoesNot) {
  engine_.EndProgramsWith(1, "");
  Want({Web("a", kWithStartInterval)});
  Run(absl::Seconds(10));
  EXPECT_FALSE(states_["a"].ready());
  engine_.EndProgramsWith(0, "");
  Run(absl::Seconds(2));
  EXPECT_TRUE(states_["a"].ready());
  engine_.SetHealth(kWeb, "unhealthy");
  SendEvent(kWeb);
  EXPECT_FALSE(states_["a"].ready());
}

TEST_F(ContainersTest, OnlyTheEngineChecksAfterTheStartPeriod) {
  engine_.EndProgramsWith(1, "");
  Want({Web("a", kWithStartInterval)});
  Run(absl::Seconds(61));
  engine_.EndProgramsWith(0, "");
  Run(absl::Seconds(10));
  EXPECT_FALSE(states_["a"].ready());
}

TEST_F(ContainersTest, WhatRanWhenTheEngineWentAwayRunsAgainAfterwards) {
  Want({Web("a", R"({"image":"nginx"})")});
  engine_.SetAway(true);
  containers_->Resync();
  Run();
  engine_.Exit(kWeb, 0);
  engine_.SetAway(false);
  containers_->Resync();
  Run();
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
}

// systemd keeps the agent's requests until the next engine responds, so none of them fails.
TEST_F(ContainersTest, TheEndOfTheEventsIsEnoughToNoticeARestartOfTheEngine) {
  Want({Web("a", R"({"image":"nginx"})")});
  engine_.Exit(kWeb, 0);
  containers_->OnEventsEnded(absl::OkStatus());
  Run();
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
}

TEST_F(ContainersTest, AnEngineThatRefusesItsEventsIsNotLost) {
  Want({Web("a", R"({"image":"nginx"})")});
  engine_.Exit(kWeb, 0);
  containers_->OnEventsEnded(absl::UnknownError("forbidden"));
  Run();
  EXPECT_EQ(states_["a"].phase, Phase::kComplete);
}

TEST_F(ContainersTest, AStoppedServiceKeepsItsContainer) {
  model::Allocation wanted = Web("a", R"({"image":"nginx"})");
  Want({wanted});
  wanted.stopped = true;
  Want({wanted});
  Run(absl::Seconds(5));
  EXPECT_EQ(engine_.Find(kWeb)->status, "exited");
  EXPECT_EQ(states_["a"].phase, Phase::kStopped);
  wanted.stopped = false;
  Want({wanted});
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
}

TEST_F(ContainersTest, WhatAContainerUsesIsPartOfItsState) {
  Want({Web("a", R"({"image":"nginx"})")});
  containers_->SetUsage({{Id("a"), {.memory = 100, .cpus = 0.5}}});
  EXPECT_EQ(states_["a"].memory, 100);
  EXPECT_EQ(states_["a"].cpus, 0.5);
}

TEST_F(ContainersTest, AContainerWhoseStopIsWithdrawnIsReadyOnlyAfterItsNextStart) {
  model::Allocation web = Web("a", R"({"image":"nginx"})");
  Want({web});
  Run(absl::Seconds(2));
  web.stopped = true;
  Want({web});
  web.stopped = false;
  Want({web});
  ASSERT_TRUE(draining_);
  EXPECT_FALSE(states_["a"].ready());
  Run(absl::Seconds(3));
  EXPECT_EQ(engine_.Find(kWeb)->starts, 2);
  Run(agent::kStableAfter);
  EXPECT_TRUE(states_["a"].ready());
}

}  // namespace
}  // namespace keelson
