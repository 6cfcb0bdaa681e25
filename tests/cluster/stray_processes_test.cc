// The engine is killed while it starts a container, whose program then runs without its knowledge.
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

class StrayProcessesTest : public testing::ContainersFixture {
 protected:
  void KillEngineInStartOf(const model::Allocation& allocation) {
    engine_.SetDiesInNextStart(true);
    Want({allocation});
    ASSERT_EQ(engine_.strays().size(), 1u);
  }
  void RestartEngine() {
    engine_.SetAway(false);
    containers_->Resync();
    Run(absl::Seconds(1));
  }
  static model::Allocation Job() {
    model::Allocation job = Web("a", R"({"image":"nginx","restart":"no"})");
    job.document_hash = model::kJobHash;
    return job;
  }
  void ExpectJobDidNotRunAgain() {
    EXPECT_THAT(engine_.strays(), ::testing::IsEmpty());
    EXPECT_EQ(engine_.size(), 0u);
    EXPECT_EQ(states_["a"].phase, model::Phase::kFailed);
    EXPECT_THAT(states_["a"].message, ::testing::HasSubstr("its outcome is unknown"));
  }

  model::Allocation web_ = Web("a", R"({"image":"nginx"})");
};

TEST_F(StrayProcessesTest, TheSameContainerStartsOnceTheEngineIsBack) {
  KillEngineInStartOf(web_);
  const std::string id = engine_.Find(kWeb)->id;
  RestartEngine();
  EXPECT_TRUE(states_["a"].running);
  EXPECT_EQ(states_["a"].container, id);
}

TEST_F(StrayProcessesTest, TheProgramDoesNotOutliveTheRemovalOfItsContainer) {
  KillEngineInStartOf(web_);
  Want({});
  RestartEngine();
  EXPECT_EQ(engine_.size(), 0u);
  EXPECT_THAT(engine_.strays(), ::testing::IsEmpty());
}

TEST_F(StrayProcessesTest, AContainerIsReportedAsStoppedOnlyOnceItsProgramHasEnded) {
  KillEngineInStartOf(web_);
  web_.stopped = true;
  Want({web_});
  EXPECT_NE(states_["a"].phase, model::Phase::kStopped);
  RestartEngine();
  EXPECT_EQ(states_["a"].phase, model::Phase::kStopped);
  EXPECT_THAT(engine_.strays(), ::testing::IsEmpty());
}

TEST_F(StrayProcessesTest, TheNextAgentEndsTheProgramToo) {
  KillEngineInStartOf(web_);
  engine_.SetAway(false);
  std::map<std::string, model::TaskStatus> statuses;
  const auto next = StartAgent(statuses);
  next->Resync();
  Run(absl::Seconds(1));
  next->SetDesired(ById({web_}), Source::kStore);
  Run();
  EXPECT_TRUE(statuses["a"].running);
}

TEST_F(StrayProcessesTest, TheProgramOfAPreStartStepEndsBeforeTheStepRunsAgain) {
  KillEngineInStartOf(Web("a", R"({"image":"nginx","pre_start":[{"command":["migrate"]}]})"));
  EXPECT_FALSE(engine_.strays().contains(engine_.Find(kWeb)->id));
  RestartEngine();
  EXPECT_THAT(engine_.strays(), ::testing::IsEmpty());
  EXPECT_EQ(states_["a"].message, "running pre_start step 1");
  Want({});  // The wait for the step would otherwise outlive the test.
  Run(absl::Seconds(1));
}

TEST_F(StrayProcessesTest, AJobDoesNotRunASecondTime) {
  KillEngineInStartOf(Job());
  RestartEngine();
  ExpectJobDidNotRunAgain();
}

TEST_F(StrayProcessesTest, AJobThatHasEndedWhileTheEngineWasDownDoesNotRunAgain) {
  KillEngineInStartOf(Job());
  engine_.Kill(engine_.ProcessesOf({engine_.strays().begin()->first}));
  RestartEngine();
  ExpectJobDidNotRunAgain();
}

TEST_F(StrayProcessesTest, AJobDoesNotRunAgainAfterAPowerLossInItsStart) {
  KillEngineInStartOf(Job());
  engine_.Reboot();
  engine_.SetAway(false);
  states_.clear();
  const auto next = StartAgent(states_);
  next->MarkStarted({Id("a")});
  next->MarkInterrupted({Id("a")});
  next->Resync();
  next->SetDesired(ById({Job()}), Source::kStore);
  Run(absl::Seconds(1));
  ExpectJobDidNotRunAgain();
}

TEST_F(StrayProcessesTest, AStartThatHadFailedBeforeHidesNoProgramFromAStop) {
  web_.stopped = web_.create_stopped = true;
  Want({web_});
  engine_.FailNext("POST /containers/" + engine_.Find(kWeb)->id + "/start", {500, "{}"});
  web_.stopped = false;
  Want({web_});
  engine_.SetDiesInNextStart(true);
  Run(absl::Seconds(2));
  ASSERT_EQ(engine_.strays().size(), 1u);
  web_.stopped = true;
  Want({web_});
  EXPECT_EQ(states_["a"].phase, model::Phase::kStopping);
}

TEST_F(StrayProcessesTest, TheSearchLeavesARunningContainerAlone) {
  Want({web_});
  containers_->OnEventsEnded(absl::OkStatus());
  Run(absl::Seconds(1));
  EXPECT_TRUE(states_["a"].running);
  EXPECT_EQ(engine_.Find(kWeb)->starts, 1);
}

}  // namespace
}  // namespace keelson
