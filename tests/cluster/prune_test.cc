// What the agent does after `docker system prune`.
#include "absl/strings/str_cat.h"
#include "cluster/agent/desired_allocations.h"
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

class PruneTest : public testing::ContainersFixture {
 protected:
  void FinishAndPrune(int exit_code) {
    Want({job_});
    engine_.Exit(kWeb, exit_code);
    SendEvent(kWeb);
    const engine::Request removal{.method = "DELETE", .path = absl::StrCat("/containers/", kWeb)};
    ASSERT_TRUE(host_.Finish(engine_.Send(removal)).ok());
    containers_->Resync();
    Run(absl::Minutes(1));
  }

  model::Allocation job_ = Web("a", R"({"image":"nginx","restart":"no"})");
};

TEST_F(PruneTest, AFinishedJobDoesNotRunAgain) {
  FinishAndPrune(0);
  EXPECT_EQ(engine_.Find(kWeb), nullptr);
  EXPECT_EQ(states_["a"].phase, model::Phase::kComplete);
}

TEST_F(PruneTest, AFailedJobKeepsItsExitCode) {
  FinishAndPrune(3);
  EXPECT_EQ(engine_.Find(kWeb), nullptr);
  EXPECT_EQ(states_["a"].phase, model::Phase::kFailed);
  EXPECT_EQ(states_["a"].exit_code, 3);
}

TEST_F(PruneTest, ARestartRunsAPrunedJobAgain) {
  FinishAndPrune(0);
  for (const bool stopped : {true, false}) {
    job_.stopped = stopped;
    Want({job_});
  }
  EXPECT_TRUE(states_["a"].running);
}

TEST_F(PruneTest, TheNextAgentDoesNotRunAFinishedJobEither) {
  FinishAndPrune(0);
  agent::DesiredAllocations desired(host_.loop, host_.workers, host_.disk, {.path = "/plan.json"});
  desired.SetStatus(job_.id, states_["a"]);
  const agent::LocalState saved = agent::ReadLocalState(agent::ToJson(desired.local())).value();
  std::map<std::string, model::TaskStatus> statuses;
  const auto next = StartAgent(statuses);
  next->MarkFinished(saved.finished);
  next->Resync();
  Run();
  next->SetDesired(ById({job_}), Source::kStore);
  Run();
  EXPECT_EQ(engine_.Find(kWeb), nullptr);
  EXPECT_EQ(statuses["a"].phase, model::Phase::kComplete);
}

TEST_F(PruneTest, AStoppedContainerWhoseNetworkWasReplacedIsConnectedAgainAndKept) {
  ASSERT_TRUE(host_.Finish(engine_.Run(engine::CreateNetwork({.name = "keelson"}))).ok());
  for (const bool stopped : {false, true}) {
    job_.stopped = stopped;
    Want({job_});
    Run(absl::Seconds(5));
  }
  const std::string id = engine_.Find(kWeb)->id;
  engine_.FailNext("POST /containers/" + id + "/start",
                   {404, R"({"message":"network 0123abcd not found"})"});
  job_.stopped = false;
  Want({job_});
  EXPECT_TRUE(states_["a"].running);
  EXPECT_EQ(states_["a"].container, id);
  EXPECT_EQ(states_["a"].address, "10.210.1.2");
}

}  // namespace
}  // namespace keelson
