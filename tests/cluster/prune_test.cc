// What the agent does after `docker system prune`.
#include "absl/strings/str_cat.h"
#include "cluster/agent/tasks/desired_allocations.h"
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
    Prune();
    containers_->Resync();
    Run(absl::Minutes(1));
  }
  void Prune() {
    const engine::Request removal{.method = "DELETE", .path = absl::StrCat("/containers/", kWeb)};
    ASSERT_TRUE(host_.Finish(engine_.Send(removal)).ok());
  }
  // The first agent gets no event, and so knows as little as if it were down.
  void FinishAndPruneUnseen() {
    Want({job_});
    engine_.Exit(kWeb, 0);
    Prune();
  }

  enum class Rebooted { kNo, kYes };
  // Replaces `states_` by those of an agent that starts with the local state of the previous one.
  void StartNextAgent(Rebooted rebooted = Rebooted::kNo) {
    agent::DesiredAllocations desired(host_.loop, host_.workers, host_.disk,
                                      {.path = "/plan.json"});
    desired.SetStatus(job_.id, states_["a"]);
    const agent::LocalState saved = agent::ReadLocalState(agent::ToJson(desired.local())).value();
    states_.clear();
    agent::Containers& next = *agents_.emplace_back(StartAgent(states_));
    next.MarkFinished(saved.finished);
    next.MarkStarted(saved.running);
    if (rebooted == Rebooted::kYes) next.MarkInterrupted(saved.running);
    next.Resync();
    Run();
    next.SetDesired(ById({job_}), Source::kStore);
    Run();
  }
  void ExpectUnknownOutcome() {
    EXPECT_EQ(engine_.Find(kWeb), nullptr);
    EXPECT_EQ(states_["a"].phase, model::Phase::kFailed);
    EXPECT_EQ(states_["a"].exit_code, agent::kUnknownExitCode);
    EXPECT_THAT(states_["a"].message, ::testing::HasSubstr("its outcome is unknown"));
  }

  model::Allocation job_ = Web("a", R"({"image":"nginx","restart":"no"})");
  std::vector<std::unique_ptr<agent::Containers>> agents_;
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
  StartNextAgent();
  EXPECT_EQ(engine_.Find(kWeb), nullptr);
  EXPECT_EQ(states_["a"].phase, model::Phase::kComplete);
}

TEST_F(PruneTest, AnExitThatNoAgentSawIsUnknownAndTheContainerRunsAgainOnlyOnRequest) {
  FinishAndPruneUnseen();
  StartNextAgent();
  ExpectUnknownOutcome();
  StartNextAgent();
  ExpectUnknownOutcome();
  for (const bool stopped : {true, false}) {
    job_.stopped = stopped;
    agents_.back()->SetDesired(ById({job_}), Source::kStore);
    Run();
  }
  EXPECT_TRUE(states_["a"].running);
}

TEST_F(PruneTest, AServiceThatAlwaysRestartsIsCreatedAgainAfterAnExitThatNoAgentSaw) {
  job_ = Web("a", R"({"image":"nginx","restart":"always"})");
  FinishAndPruneUnseen();
  StartNextAgent();
  EXPECT_TRUE(states_["a"].running);
}

TEST_F(PruneTest, AServiceThatWasPrunedAfterARebootIsCreatedAgain) {
  FinishAndPruneUnseen();
  StartNextAgent(Rebooted::kYes);
  EXPECT_TRUE(states_["a"].running);
}

TEST_F(PruneTest, AJobOfRunThatWasPrunedAfterARebootDoesNotRunAgain) {
  job_.document_hash = model::kJobHash;
  FinishAndPruneUnseen();
  StartNextAgent(Rebooted::kYes);
  ExpectUnknownOutcome();
}

TEST_F(PruneTest, AJobOfRunThatFinishedUnseenBeforeARebootKeepsItsResult) {
  job_.document_hash = model::kJobHash;
  Want({job_});
  engine_.Exit(kWeb, 0);
  StartNextAgent(Rebooted::kYes);
  EXPECT_EQ(engine_.Find(kWeb)->starts, 1);
  EXPECT_EQ(states_["a"].phase, model::Phase::kComplete);
}

TEST_F(PruneTest, AJobOfRunThatVanishesBetweenTwoResyncsDoesNotRunAgain) {
  job_.document_hash = model::kJobHash;
  FinishAndPruneUnseen();
  containers_->Resync();
  Run();
  ExpectUnknownOutcome();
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

TEST_F(PruneTest, AnAgentKeepsANetworkUntilItKnowsTheDesiredState) {
  model::Allocation web = Web("a", R"({"image":"nginx","networks":{"lan":{}}})");
  web.networks["lan"].ipam.config = {{.subnet = "172.28.0.0/16"}};
  Want({web});
  const size_t networks = engine_.networks().size();
  engine_.Exit(kWeb, 0);
  Prune();
  agent::Containers& next = *agents_.emplace_back(StartAgent(states_));
  next.MarkInterrupted({web.id});
  next.Resync();
  Run();
  EXPECT_EQ(engine_.networks().size(), networks);
}

}  // namespace
}  // namespace keelson
