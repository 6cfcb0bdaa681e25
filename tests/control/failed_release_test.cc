// What remains of a release that has failed: its logs, and its place in the history.
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/logs.h"
#include "cluster/control/deploy/releases.h"
#include "cluster/control/waits/failure_output.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class FailedReleaseTest : public ControlTest {
 protected:
  Rollout DeployBroken() {
    Rollout rollout = Value(Deploy(context_, {.package = Web("broken:1")}));
    Finish(rollout);
    return rollout;
  }
  void KeepLog(const std::string& container, int64_t revision, bool failed) {
    const SlotId slot{{shop_, "web"}, 1};
    agents_.kept_logs["h1"].push_back({.container = container,
                                       .slot = slot,
                                       .allocation = model::AllocationId::New(slot, "h1", revision),
                                       .failed = failed});
  }
};

TEST_F(FailedReleaseTest, ARollbackSkipsReleasesThatHaveFailed) {
  Up(Web("good:1"));
  DeployBroken();
  Up(Web("good:2"));
  const ReleaseHistory history = Value(ListReleases(context_, shop_));
  EXPECT_TRUE(history.releases.at(1).never_ready);
  EXPECT_FALSE(history.releases.at(2).never_ready);
  EXPECT_EQ(Value(RollBack(context_, shop_)).restored, 1);
}

TEST_F(FailedReleaseTest, ChangesAfterARollbackActOnTheRestoredRelease) {
  Up(Web("good:1"));
  DeployBroken();
  EXPECT_EQ(Finish(Scale(context_, shop_, {{"web", 2}})), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("web good:1", "web good:1"));
  DeployBroken();
  EXPECT_EQ(Finish(RestartServices(context_, shop_, {})), RolloutOutcome::kSucceeded);
  DeployBroken();
  Value(StopInOrder(context_, {shop_, {"web"}}));
  EXPECT_EQ(Finish(StartServices(context_, shop_, {})), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
}

TEST_F(FailedReleaseTest, NeitherARetryNorAnUndoDowngradesAServiceWithData) {
  const auto shop = [](const char* db, const char* web) {
    return Shop(absl::StrCat(
        R"("db":{"image":")", db, R"(","volumes":[{"type":"volume","target":"/d"}]},)",
        R"("web":{"image":")", web, R"(","depends_on":{"db":{"condition":"service_healthy"}}})"));
  };
  Up(shop("good:1", "good:1"));
  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_EQ(Finish(Deploy(context_, {.package = shop("good:2", "broken:1")})),
              RolloutOutcome::kRolledBack);
  }
  EXPECT_EQ(Finish(Value(RollBack(context_, shop_)).rollout), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("db good:2", "web good:1"));
}

TEST_F(FailedReleaseTest, AReleaseThatHasFailedIsRestoredOnlyByItsNumber) {
  DeployBroken();
  Up(Web("good:1"));
  EXPECT_TRUE(absl::IsNotFound(Await(RollBack(context_, shop_)).status()));
  EXPECT_TRUE(Value(RollBack(context_, shop_, 1)).never_ready);
}

TEST_F(FailedReleaseTest, TheLastLinesAreReportedEvenIfTheContainerIsAlreadyGone) {
  Up(Web("good:1"));
  const Rollout rollout = DeployBroken();
  KeepLog("earlier", rollout.revision - 1, true);
  KeepLog("failed", rollout.revision, true);
  KeepLog("healthy", rollout.revision, false);
  agents_.logs["h1"] = {{.text = "panic"}};
  EXPECT_EQ(Value(WaitForRollout(context_, rollout)).outcome, RolloutOutcome::kRolledBack);
  ASSERT_EQ(Reported<FailedTaskOutput>().size(), 1U);
  EXPECT_EQ(Reported<FailedTaskOutput>()[0].line, "panic");
}

TEST_F(FailedReleaseTest, ALogThatCannotBeReadIsTriedAgainAndThenReportedAsMissing) {
  const Rollout rollout = DeployBroken();
  const model::ClusterView view = Value(ReadCluster(context_, shop_));
  agents_.logs[HostOf("web")] = {{.text = "panic"}};
  for (const bool recovers : {true, false}) {
    progress_.clear();
    FailureOutput output(context_, rollout);
    agents_.unreachable = {"h1", "h2"};
    Value(output.ReportFailed(view));
    if (recovers) agents_.unreachable.clear();
    Value(output.ReportRemaining(view));
    ASSERT_EQ(Reported<FailedTaskOutput>().size(), 1U);
    EXPECT_THAT(Reported<FailedTaskOutput>()[0].line, HasSubstr(recovers ? "panic" : "is missing"));
  }
}

TEST_F(FailedReleaseTest, TheLogsIncludeTheFailedContainersUntilTheNextChange) {
  Up(Web("good:1"));
  KeepLog("failed", DeployBroken().revision, true);
  const std::vector<TaskLocation> sources = Value(FindLogSources(context_, shop_, {"web"}));
  ASSERT_EQ(sources.size(), 2U);
  EXPECT_EQ(sources[1].container, "failed");
  Up(Web("good:2"));
  EXPECT_EQ(Value(FindLogSources(context_, shop_, {"web"})).size(), 1U);
  EXPECT_EQ(Value(FindPreviousLogSources(context_, shop_, {"web"})).containers.size(), 1U);
}

TEST_F(FailedReleaseTest, AHostThatCannotListItsKeptLogsIsNamed) {
  Up(Web("good:1"));
  agents_.unreachable = {"h2"};
  EXPECT_EQ(Value(FindPreviousLogSources(context_, shop_, {})).silent_hosts.at(0).name, "h2");
  EXPECT_TRUE(absl::IsNotFound(Await(FindPreviousLogSources(context_, shop_, {"db"})).status()));
}

}  // namespace
}  // namespace keelson::control
