// Changes of a deployed application, its jobs, and its removal.
#include "cluster/control/apps/lifecycle.h"

#include "cluster/control/apps/jobs.h"
#include "cluster/control/apps/listing.h"
#include "cluster/control/apps/removal.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/deploy/plan.h"
#include "cluster/control/deploy/releases.h"
#include "cluster/model/keys.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

using LifecycleTest = ControlTest;

TEST_F(LifecycleTest, AScaleLastsUntilTheNextDeployment) {
  Up(Web("good:1"));
  EXPECT_EQ(Finish(Scale(context_, shop_, {{"web", 3}})), RolloutOutcome::kSucceeded);
  EXPECT_EQ(Running().size(), 3U);
  Up(Web("good:1"));
  EXPECT_EQ(Running().size(), 1U);
}

TEST_F(LifecycleTest, AStoppedServiceLeavesTheOthersRunningAndStartsAgain) {
  Up(Shop(R"("db":{"image":"good:1"},"web":{"image":"good:2"})"));
  Finish(StopServices(context_, shop_, {"web"}));
  EXPECT_THAT(Running(), ElementsAre("db good:1"));
  Finish(StartServices(context_, shop_, {}));
  EXPECT_THAT(Running(), ElementsAre("db good:1", "web good:2"));
}

TEST_F(LifecycleTest, ARestartReplacesTheContainerWithoutANewRelease) {
  Up(Web("good:1"));
  const model::TaskId before = Value(ListTasks(context_, shop_)).tasks.at(0).id;
  Finish(RestartServices(context_, shop_, {}));
  const TaskList after = Value(ListTasks(context_, shop_));
  ASSERT_EQ(after.tasks.size(), 1U);
  EXPECT_NE(after.tasks[0].id, before);
  EXPECT_EQ(after.status->release, 1);
}

TEST_F(LifecycleTest, ADeploymentAndARestartEndOnlyAfterTheOldContainerBehindAPort) {
  const auto published = [](const std::string& image) {
    return Shop(absl::StrCat(R"("web":{"image":")", image,
                             R"(","ports":[{"protocol":"udp","published":53,"target":53}]})"));
  };
  const auto running = [this] {
    return std::ranges::count_if(rules_.truth().tasks(), [](const auto& one) {
      return one.second.status && one.second.status->running;
    });
  };
  Up(published("good:1"));
  const Rollout rollout = Value(Deploy(context_, {.package = published("good:2")}));
  EXPECT_EQ(Value(WaitForDeployment(context_, rollout)).Verdict(), absl::OkStatus());
  EXPECT_EQ(running(), 1);
  Value(WaitForRollout(context_, Value(RestartServices(context_, shop_, {}))));
  EXPECT_EQ(running(), 1);
}

TEST_F(LifecycleTest, TheWaitForAnOldContainerEndsBeforeTheTimeoutOfTheCommand) {
  const auto published = [](const std::string& image) {
    return Shop(absl::StrCat(R"("web":{"image":")", image,
                             R"(","ports":[{"protocol":"udp","published":53,"target":53}]})"));
  };
  Up(published("good:1"));
  Rollout rollout = Value(Deploy(context_, {.package = published("good:2")}));
  Value(WaitForRollout(context_, rollout));
  rollout.deadline = context_.now() + 500;
  EXPECT_EQ(Value(WaitForDeployment(context_, rollout)).Verdict(), absl::OkStatus());
  EXPECT_LT(context_.now(), rollout.deadline);
}

class LostRestartTest : public ControlTest {
 protected:
  void SetUp() override {
    Up(Web("good:1"));
    Finish(RestartServices(context_, shop_, {}));
    orphan_ = OnlyTask();
    LoseRestarts();
  }

  model::TaskId OnlyTask() {
    const TaskList list = Value(ListTasks(context_, shop_));
    EXPECT_EQ(list.tasks.size(), 1U);
    return list.tasks.at(0).id;
  }

  model::TaskId orphan_ = {};
};

TEST_F(LostRestartTest, ADeploymentKeepsTheUnchangedContainer) {
  Up(Web("good:1"));
  EXPECT_EQ(OnlyTask(), orphan_);
}

TEST_F(LostRestartTest, AForcedRecreationReplacesTheContainer) {
  EXPECT_EQ(Finish(Deploy(context_, {.package = Web("good:1"), .force_recreate = true})),
            RolloutOutcome::kSucceeded);
  EXPECT_NE(OnlyTask(), orphan_);
}

TEST_F(LostRestartTest, ARestartReplacesTheContainer) {
  EXPECT_EQ(Finish(RestartServices(context_, shop_, {})), RolloutOutcome::kSucceeded);
  EXPECT_NE(OnlyTask(), orphan_);
}

TEST_F(LostRestartTest, ADeploymentDoesNotRepeatTheAdviceToDeploy) {
  RunUntil([this] { return !rules_.truth().apps().at(shop_).status.value().waiting.empty(); });
  // Without a scheduler, the wait sees only the status from before the deployment.
  for (const auto& host : hosts_) WhenIdle(*host).KillAgent();
  progress_.clear();
  const Rollout rollout = Value(Deploy(context_, {.package = Web("good:1")}));
  EXPECT_TRUE(absl::IsUnavailable(Await(WaitForRollout(context_, rollout)).status()));
  EXPECT_TRUE(Reported<ServiceWaiting>().empty());
}

TEST_F(LostRestartTest, AScaleKeepsTheContainer) {
  EXPECT_EQ(Finish(Scale(context_, shop_, {{"web", 2}})), RolloutOutcome::kSucceeded);
  EXPECT_TRUE(rules_.truth().tasks().contains(orphan_));
}

TEST_F(LostRestartTest, AStopAndAStartKeepTheContainer) {
  Value(StopInOrder(context_, {shop_, {"web"}}));
  EXPECT_EQ(Finish(StartInOrder(context_, {shop_, {"web"}})), RolloutOutcome::kSucceeded);
  EXPECT_EQ(OnlyTask(), orphan_);
}

TEST_F(LostRestartTest, ARollbackKeepsTheUnchangedContainer) {
  EXPECT_EQ(Finish(Value(RollBack(context_, shop_, 1)).rollout), RolloutOutcome::kSucceeded);
  EXPECT_EQ(OnlyTask(), orphan_);
}

TEST_F(LostRestartTest, TheRemovalOfTheServiceRemovesTheContainer) {
  EXPECT_TRUE(Await(RemoveContainers(context_, {shop_, {"web"}}, VolumesToRemove::kNone)).ok());
  EXPECT_TRUE(rules_.truth().TasksOf(shop_).empty());
}

TEST_F(LifecycleTest, TheRemovalOfAServiceWithoutOrphansBeginsNoAttempt) {
  Up(Web("good:1"));
  const int64_t before = Value(ReadApplication(context_, shop_)).desired.value().attempt;
  Value(RemoveContainers(context_, {shop_, {"web"}}, VolumesToRemove::kNone));
  EXPECT_EQ(Value(ReadApplication(context_, shop_)).desired.value().attempt, before);
}

TEST_F(LifecycleTest, APausedRolloutKeepsOldContainersUntilItIsResumed) {
  Up(Web("good:1", 4));
  Value(Deploy(context_, {.package = Web("good:2", 4)}));
  Finish(PauseRollout(context_, shop_));
  Value(context_.Sleep(absl::Minutes(1)));
  EXPECT_THAT(Running(), ::testing::Contains("web good:1"));
  Finish(ResumeRollout(context_, shop_));
  EXPECT_EQ(Running(), std::vector<std::string>(4, "web good:2"));
}

TEST_F(LifecycleTest, AChangeOfAnUnknownApplicationIsNotFound) {
  const absl::Status status = Await(Scale(context_, shop_, {{"web", 1}})).status();
  EXPECT_TRUE(absl::IsNotFound(status));
  EXPECT_EQ(client::OutcomeOf(status), client::Outcome::kFailed);
}

TEST_F(LifecycleTest, AConcurrentChangeIsEitherKeptOrAborted) {
  constexpr size_t kChanges = 8;
  std::string services = R"("web":{"image":"good:1"})";
  for (size_t i = 0; i < kChanges; ++i) {
    absl::StrAppend(&services, ",\"", i, R"(":{"image":"good:1"})");
  }
  Up(Shop(services));
  std::vector<Future<Rollout>> changes;
  changes.reserve(kChanges);
  for (size_t i = 0; i < kChanges; ++i) {
    changes.push_back(Scale(context_, shop_, {{std::to_string(i), 1}}));
  }
  Replicas kept;
  for (size_t i = 0; i < kChanges; ++i) {
    const absl::Status status = Await(std::move(changes[i])).status();
    EXPECT_TRUE(status.ok() || absl::IsAborted(status)) << status;
    if (status.ok()) kept[std::to_string(i)] = 1;
  }
  EXPECT_LT(kept.size(), kChanges);
  EXPECT_EQ(Value(ReadApplication(context_, shop_)).desired->scale, kept);
}

TEST_F(LifecycleTest, AnUnreadableDesiredStateIsReportedAndNotOverwritten) {
  const std::string key = "/keelson/apps/shop/wanted";
  cluster_.on_applied_too = nullptr;  // the simulator's rules forbid such a record
  Value(client_.kv().PutAsync(key, R"({"release":"one"})"));
  const absl::Status status = Await(Deploy(context_, {.package = Web("good:1")})).status();
  EXPECT_TRUE(absl::IsDataLoss(status));
  EXPECT_THAT(std::string(status.message()), HasSubstr(key));
  EXPECT_EQ(Stored(key), R"({"release":"one"})");
  Value(ListApplications(context_));
  EXPECT_EQ(Reported<UnreadableRecord>().size(), 1U);
  EXPECT_TRUE(absl::IsDataLoss(Await(WaitForRollout(context_, {shop_, 1, 0})).status()));
}

TEST_F(LifecycleTest, ThePreviewOfARollbackNamesTheServicesWithDataWhoseImageChanges) {
  for (const char* const image : {"good:1", "good:2"}) {
    compose::Package package = Web(image);
    model::ServiceSpec db{.image = image};
    db.mounts = {{.source = "shop_rows", .target = "/rows"}};
    package.application.services["db"] = db;
    package.application.volumes["shop_rows"];
    Up(std::move(package));
  }
  const RollbackPreview preview = Value(PreviewRollback(context_, shop_, std::nullopt));
  ASSERT_EQ(preview.downgrades.size(), 1U);
  EXPECT_EQ(preview.downgrades[0].service, "db");
  EXPECT_EQ(preview.downgrades[0].to, "good:1");
}

TEST_F(LifecycleTest, ARollbackDeploysThePreviousReleaseUnderANewNumber) {
  Up(Web("good:1"));
  Up(Web("good:2"));
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_EQ(rollback.restored, 1);
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
  const ReleaseHistory history = Value(ListReleases(context_, shop_));
  EXPECT_EQ(history.releases.at(0).number, 3);
  EXPECT_EQ(history.releases.at(0).author, "eve");
}

TEST_F(LifecycleTest, TheDeploymentOfOneUnchangedServiceAddsNoRelease) {
  const compose::Package package = Shop(R"("db":{"image":"good:1"},"web":{"image":"good:1"})");
  Up(package);
  EXPECT_EQ(Value(Deploy(context_, {.package = package, .services = {"web"}})).release, 1);
}

TEST_F(LifecycleTest, ARollbackSkipsAReleaseThatEqualsThePresentOne) {
  Up(Web("good:1"));
  Up(Web("good:2"));
  Finish(Deploy(context_, {.package = Web("broken:1")}));
  Up(Web("good:2"));
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_EQ(rollback.restored, 1);
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
}

TEST_F(LifecycleTest, ARollbackNeedsAReleaseThatIsKept) {
  Up(Web("good:1"));
  EXPECT_TRUE(absl::IsNotFound(Await(RollBack(context_, shop_)).status()));
  EXPECT_TRUE(absl::IsNotFound(Await(RollBack(context_, shop_, 7)).status()));
}

TEST_F(LifecycleTest, ARemovalEndsWhenNoContainerIsLeft) {
  Up(Web("good:1", 2));
  EXPECT_FALSE(Value(RemoveApplication(context_, shop_, VolumePolicy::kKeep)).volumes.has_value());
  Value(WaitForRemoval(context_, shop_));
  EXPECT_THAT(Running(), IsEmpty());
  EXPECT_THAT(Value(ListApplications(context_)), IsEmpty());
}

TEST_F(LifecycleTest, APlanNamesTheVolumeOfAnImageOnceItIsKnown) {
  context_.agents = absl::UnavailableError("no agent pins the image");
  Up(Web("stateful:1"));
  Value(RemoveApplication(context_, shop_, VolumePolicy::kKeep));
  Value(WaitForRemoval(context_, shop_));
  const Plan plan = Value(PlanDeployment(context_, {.package = Web("stateful:1")}));
  ASSERT_EQ(plan.volumes.size(), 1U);
  EXPECT_EQ(plan.volumes[0].mount.name, "shop_web_1_state");
}

class VolumeTest : public ControlTest {
 protected:
  VolumeTest() {
    hosts_[1]->CreateVolume("shop_more");
    Up(Shop(R"("db":{"image":"good:1","volumes":[)"
            R"({"source":"shop_rows","target":"/a","type":"volume"},)"
            R"({"source":"shop_more","target":"/b","type":"volume"}]})",
            R"(,"volumes":{"shop_more":{"external":true},"shop_rows":{}})"));
    agents_.calls.clear();
  }
};

TEST_F(VolumeTest, ARemovalWithVolumesSparesExternalOnes) {
  const Removal removal = Value(RemoveApplication(context_, shop_, VolumePolicy::kRemove));
  Value(WaitForRemoval(context_, shop_));
  Value(RemoveVolumesOf(context_, removal));
  EXPECT_THAT(agents_.calls, ElementsAre("remove shop_rows"));
}

TEST_F(VolumeTest, TheVolumesOfAFileAreRemovedAfterAnEarlierRemoval) {
  Value(RemoveApplication(context_, shop_, VolumePolicy::kKeep));
  Value(WaitForRemoval(context_, shop_));
  Removal removal = Value(RemoveApplication(context_, shop_, VolumePolicy::kRemove));
  UseVolumesOfFile({}, UnlistedVolumes::kRemove, &removal);
  EXPECT_THAT(Value(RemoveVolumesOf(context_, removal)).unlisted, ::testing::Contains("shop_rows"));
  EXPECT_THAT(agents_.calls, IsEmpty());
  UseVolumesOfFile({{"shop_rows", {}}}, UnlistedVolumes::kRemove, &removal);
  EXPECT_EQ(Value(RemoveVolumesOf(context_, removal)).count, 1U);
  EXPECT_THAT(agents_.calls, ElementsAre("remove shop_rows"));
}

TEST_F(VolumeTest, AVolumeStaysIfTheFileLacksItOrEitherSideCallsItExternal) {
  const Removal removal = Value(RemoveApplication(context_, shop_, VolumePolicy::kRemove));
  Value(WaitForRemoval(context_, shop_));
  Removal lacking = removal;
  UseVolumesOfFile({}, UnlistedVolumes::kKeep, &lacking);
  Value(RemoveVolumesOf(context_, lacking));
  Removal swapped = removal;
  UseVolumesOfFile({{"shop_rows", {.external = true}}, {"shop_more", {}}}, UnlistedVolumes::kRemove,
                   &swapped);
  Value(RemoveVolumesOf(context_, swapped));
  EXPECT_THAT(agents_.calls, IsEmpty());
}

TEST_F(VolumeTest, ACopyThatItsHostLacksCannotBecomeTheValidOne) {
  EXPECT_TRUE(absl::IsNotFound(Await(UseVolumeCopy(context_, "shop_rows", "h1")).status()));
}

TEST_F(VolumeTest, ARequestForAnUnknownVolumeNamesTheKnownOnes) {
  const auto deployed =
      Await(Deploy(context_, {.package = Web("good:1"), .new_volumes = {"rows"}}));
  EXPECT_THAT(std::string(deployed.status().message()), HasSubstr("it has shop_more, shop_rows"));
}

TEST_F(VolumeTest, AVolumeThatAServiceUsesIsNotRemoved) {
  const RemoveVolumesResult result = Value(RemoveVolumes(context_, {"shop_rows"}, std::nullopt));
  ASSERT_TRUE(result.in_use.has_value());
  EXPECT_THAT(result.in_use->users, ElementsAre(ServiceId{shop_, "db"}));
  EXPECT_THAT(agents_.calls, IsEmpty());
}

TEST_F(VolumeTest, AVolumeOnAnUnreachableHostIsReportedAndFailsTheRemoval) {
  agents_.unreachable = {HostOf("db")};
  const auto removed = Await(RemoveVolumeCopies(context_, Value(ListVolumes(context_))));
  EXPECT_TRUE(absl::IsUnavailable(removed.status()));
  EXPECT_EQ(Reported<VolumeRemoval>().size(), 2U);
}

TEST_F(VolumeTest, ARemovalThatIsNotConfirmedIsUnknownEvenIfALaterOneIsRefused) {
  agents_.removal_failures = {{"shop_more", absl::DeadlineExceededError("not confirmed")},
                              {"shop_rows", absl::AlreadyExistsError("in use")}};
  const auto removed = Await(RemoveVolumeCopies(context_, Value(ListVolumes(context_))));
  EXPECT_EQ(client::OutcomeOf(removed.status()), client::Outcome::kUnknown);
}

TEST_F(VolumeTest, ARemovalOnALostHostIsRefusedAndNamesTheRemedy) {
  agents_.unreachable = {"h2"};
  WhenIdle(*hosts_[1]).KillAgent();
  RunUntil([this] { return !rules_.truth().IsLive("h2"); });
  const auto removed = Await(RemoveVolumeCopies(context_, Value(ListVolumes(context_))));
  EXPECT_EQ(client::OutcomeOf(removed.status()), client::Outcome::kFailed);
  EXPECT_THAT(std::string(removed.status().message()), HasSubstr("kvctl node rm h2"));
}

TEST_F(LifecycleTest, AJobHasTheServicesSettingsWithItsOverridesButNoPorts) {
  Up(Shop(R"("web":{"environment":{"A":"1","B":"1"},"image":"good:1",)"
          R"("ports":[{"protocol":"udp","published":80,"target":80}],"restart":"always"})"));
  const StartedJob job = Value(StartJob(
      context_, {.service = {shop_, "web"}, .command = {"migrate"}, .environment = {{"B", "2"}}}));
  EXPECT_EQ(job.id.name, "web-run-00000abc");
  EXPECT_EQ(Value(WaitForJobStart(context_, job)).slot.service, job.id);
  const model::ServiceSpec spec = *model::ReadJob(Stored(model::JobKey(job.id))).value().spec;
  EXPECT_EQ(spec.process.command, model::StringList{"migrate"});
  EXPECT_EQ(spec.process.environment, (model::StringMap{{"A", "1"}, {"B", "2"}}));
  EXPECT_THAT(spec.ports, IsEmpty());
  EXPECT_FALSE(spec.restart.has_value());
  Value(RemoveJob(context_, job.id));
  EXPECT_TRUE(absl::IsNotFound(Await(RemoveJob(context_, job.id)).status()));
}

TEST_F(LifecycleTest, AnAttachedJobEndsWhenItsCallerNoLongerRenewsTheLease) {
  Up(Web("good:1"));
  StartedJob job =
      Value(StartJob(context_, {.service = {shop_, "web"}, .mode = JobRequest::Mode::kAttached}));
  Value(context_.Sleep(absl::Minutes(1)));
  EXPECT_NE(Stored(model::JobKey(job.id)), "none");
  job.lease.reset();
  Value(context_.Sleep(absl::Minutes(1)));
  EXPECT_EQ(Stored(model::JobKey(job.id)), "none");
}

TEST_F(LifecycleTest, AJobOfAnUnknownServiceNamesTheKnownOnes) {
  Up(Web("good:1"));
  EXPECT_EQ(Await(StartJob(context_, {.service = {shop_, "db"}})).status().message(),
            "shop has no service db; it has web");
}

}  // namespace

}  // namespace keelson::control
