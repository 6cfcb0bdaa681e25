// A completed one-off service does not run again by a rollback or by the removal of its host.
#include "cluster/control/deploy/one_offs.h"

#include <limits>

#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/apps/listing.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/deploy/releases.h"
#include "cluster/control/hosts/hosts.h"
#include "cluster/control/volumes/backups.h"
#include "cluster/control/volumes/volumes.h"
#include "cluster/control/waits/service_wait.h"
#include "cluster/model/codec.h"
#include "cluster/model/keys.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class OneOffsTest : public ControlTest {
 protected:
  static compose::Package Migrated(const std::string& image, const std::string& more = "") {
    return Shop(absl::StrCat(
        R"("migrate":{"image":")", image, "\"", more, R"(},"web":{"image":")", image,
        R"(","depends_on":{"migrate":{"condition":"service_completed_successfully"}}})"));
  }
  // Waits for the migration to start, and ends it.
  void EndMigration(int64_t code, const std::string& name = "shop-migrate-1") {
    const auto runs_it = [&name](const auto& host) {
      const auto* const found = host->engine().Find(name);
      return found != nullptr && found->status == "running";
    };
    RunUntil([&] { return std::ranges::any_of(hosts_, runs_it); });
    for (const auto& host : hosts_) {
      if (runs_it(host)) host->End(host->engine().Find(name)->id, code);
    }
  }
  RolloutOutcome DeployWith(compose::Package package, int64_t code) {
    const bool has_seed = package.application.services.contains("seed");
    const Rollout rollout =
        Value(Deploy(context_, {.package = std::move(package), .roll_back = false}));
    EndMigration(code);
    if (has_seed) EndMigration(0, "shop-seed-1");
    return Finish(rollout);
  }
};

TEST_F(OneOffsTest, AMigrationThatHasCompletedStaysCompleted) {
  DeployWith(Migrated("good:1"), 0);
  DeployWith(Migrated("good:2"), 0);
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, ElementsAre(HasSubstr("migrate stays on release 2")));
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
}

TEST_F(OneOffsTest, AMigrationStaysCompletedAlthoughTheStoreHasLostItsRestart) {
  DeployWith(Migrated("good:1"), 0);
  DeployWith(Migrated("good:2"), 0);
  const Rollout restart = Value(RestartServices(context_, shop_, {"migrate"}));
  EndMigration(0);
  Finish(restart);
  LoseRestarts();
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, ElementsAre(HasSubstr("migrate stays on release 2")));
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
}

TEST_F(OneOffsTest, AnUndoIsRefusedIfOnlyTheMigrationDiffers) {
  compose::Package second = Migrated("good:1");
  second.application.services["migrate"] = Migrated("good:2").application.services.at("migrate");
  DeployWith(Migrated("good:1"), 0);
  DeployWith(second, 0);
  EXPECT_THAT(Await(PreviewRollback(context_, shop_, std::nullopt)).status().message(),
              HasSubstr("release 1 would change nothing: migrate stays on release 2"));
  EXPECT_FALSE(Await(RollBack(context_, shop_)).ok());
  EXPECT_EQ(Finish(Value(RollBack(context_, shop_, 1)).rollout), RolloutOutcome::kSucceeded);
}

TEST_F(OneOffsTest, AnUndoToANamedReleaseReportsWhetherOnlyTheMigrationDiffers) {
  compose::Package second = Migrated("good:1");
  second.application.services["migrate"] = Migrated("good:2").application.services.at("migrate");
  DeployWith(Migrated("good:1"), 0);
  DeployWith(second, 0);
  const Rollback without_effect = Value(RollBack(context_, shop_, 1));
  EXPECT_TRUE(without_effect.only_one_offs_differ);
  EXPECT_EQ(without_effect.rollout.release, 2);
  Finish(without_effect.rollout);
  Up(Migrated("good:2"));
  const Rollback with_effect = Value(RollBack(context_, shop_, 1));
  EXPECT_FALSE(with_effect.only_one_offs_differ);
  Finish(with_effect.rollout);
}

TEST_F(OneOffsTest, AMigrationThatHasFailedIsLeftOut) {
  DeployWith(Migrated("good:1"), 0);
  EXPECT_NE(DeployWith(Migrated("good:2"), 1), RolloutOutcome::kSucceeded);
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, ElementsAre(HasSubstr("migrate is left out")));
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
}

TEST_F(OneOffsTest, AMigrationThatStillRunsGoesOn) {
  DeployWith(Migrated("good:1"), 0);
  Value(Deploy(context_, {.package = Migrated("good:2")}));
  Value(WaitForServices(context_, Value(ListReleases(context_, shop_)).latest,
                        {{"migrate", model::Dependency::Condition::kHealthy}}));
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, ElementsAre(HasSubstr("migrate stays on release 2")));
  EndMigration(0);
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
}

TEST_F(OneOffsTest, AMigrationThatHasNotBegunIsTakenBack) {
  const auto shop = [](const std::string& image, const std::string& db) {
    compose::Package package =
        Migrated(image, R"(,"depends_on":{"db":{"condition":"service_healthy"}})");
    package.application.services["db"] = Web(db).application.services.at("web");
    return package;
  };
  DeployWith(shop("good:1", "good:1"), 0);
  Finish(Deploy(context_, {.package = shop("good:2", "broken:1"), .roll_back = false}));
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, IsEmpty());
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("db good:1", "web good:1"));
}

TEST_F(OneOffsTest, AServiceThatAsksForTheRollbackRunsAgain) {
  const std::string asks = R"(,"deploy":{"update_config":{"failure_action":"rollback"}})";
  DeployWith(Migrated("good:1", asks), 0);
  DeployWith(Migrated("good:2", asks), 0);
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, IsEmpty());
  EndMigration(0);
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
}

TEST_F(OneOffsTest, TheRerunOfOtherServicesLeavesTheResultOfAMigration) {
  DeployWith(Migrated("good:1"), 0);
  Value(PrepareRerun(context_, shop_, {"web"}));
  Value(Deploy(context_, {.package = Migrated("good:1")}));
  Value(context_.Sleep(absl::Minutes(1)));
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
}

TEST_F(OneOffsTest, ARestoreWarnsIfItCannotCheckForUndoneMigrations) {
  DeployWith(Migrated("good:1"), 0);
  // The test takes the part of the scheduler leader, which has no backups here.
  Value(context_.Sleep(absl::Seconds(5)));
  for (const auto& host : hosts_) WhenIdle(*host).KillAgent();
  RunUntil([this] { return !rules_.truth().scheduler().has_value(); });
  const auto has_request = [this] {
    return !rules_.truth().records().Of<model::BackupRequest>().empty();
  };
  model::BackupRequest request{.kind = model::BackupRequest::Kind::kRestore};
  auto restore = RunBackupRequest(context_, shop_, request);
  RunUntil(has_request);
  ASSERT_TRUE(has_request());
  const std::string key = model::KeyFor<model::BackupRequest>(
      rules_.truth().records().Of<model::BackupRequest>().begin()->first);
  const model::SlotId slot{{shop_, "web"}, 1};
  model::BackupResult result{.volume = "shop_rows", .host = "h1"};
  result.backup.record = model::Volume{.host = "h1", .owner = slot, .generation = 1};
  request.results.push_back(result);
  request.state = model::BackupRequest::State::kDone;
  Value(client_.kv().PutAsync(key, model::EncodeText(request), {.ignore_lease = true}));

  // The client ends its request just before the check.
  RunUntil([&] { return !has_request(); });
  ++way_->cuts;
  const model::BackupRequest finished = Value(std::move(restore));
  --way_->cuts;
  EXPECT_EQ(BackupOutcomeOf(finished), absl::OkStatus());
  EXPECT_THAT(finished.notes, ElementsAre(HasSubstr("could not check")));
}

// The migration completes on h2, which is then lost and removed.
class RemovedOneOffTest : public OneOffsTest {
 protected:
  static compose::Package WithRows() {
    compose::Package package = Migrated("good:1");
    for (auto& [name, service] : package.application.services) {
      model::ServiceSpec spec = *service;
      spec.mounts = {{.source = "shop_rows", .target = "/rows"}};
      service = spec;
    }
    package.application.volumes["shop_rows"];
    return package;
  }
  // The migration has no mount. It depends on `needs`, which is "db" or its client "api".
  static compose::Package WithDatabase(const std::string& needs,
                                       const std::string& db_constraint = "node.hostname != h0") {
    const auto after = [](const std::string& name) {
      return absl::StrCat(R"(,"depends_on":{")", name, R"(":{"condition":"service_healthy"}})");
    };
    compose::Package package = Migrated("good:1", after(needs));
    const compose::Package others =
        Shop(absl::StrCat(R"("api":{"image":"good:1")", after("db"), R"(},"db":{"image":"good:1",)",
                          R"("deploy":{"placement":{"constraints":[")", db_constraint, R"("]}}})"));
    model::ServiceSpec db = *others.application.services.at("db");
    db.mounts = {{.source = "shop_rows", .target = "/rows"}};
    package.application.services["db"] = db;
    package.application.services["api"] = others.application.services.at("api");
    package.application.volumes["shop_rows"];
    return package;
  }
  void CompleteAndLose(compose::Package package) {
    Value(CordonHost(context_, "h1"));
    DeployWith(std::move(package), 0);
    Value(UncordonHost(context_, "h1"));
    WhenIdle(*hosts_[1]).LosePower();
    RunUntil([this] { return !rules_.truth().IsLive("h2"); });
  }
  void CompleteAndRemove(compose::Package package) {
    CompleteAndLose(std::move(package));
    Value(RemoveHost(context_, "h2", Force::kNo));
    Settle();
  }
  void Settle() { Value(context_.Sleep(absl::Minutes(1))); }
  // Returns the services that run on h1.
  std::vector<std::string> OnH1() const {
    std::vector<std::string> services;
    for (const auto* const entry : rules_.truth().TasksOn("h1")) {
      const model::Task& task = entry->second;
      if (task.status && task.status->running) services.push_back(task.slot()->service.name);
    }
    std::ranges::sort(services);
    return services;
  }
};

TEST_F(RemovedOneOffTest, ARestoreWarnsIfItsDataIsOlderThanTheMigration) {
  DeployWith(WithDatabase("api"), 0);
  const model::Millis before = 0, after = std::numeric_limits<model::Millis>::max();
  const auto warnings = [this](const std::string& volume, model::Millis saved) {
    return WarnOfUndoneOneOffs(rules_.truth(), shop_,
                               {{.volume = volume, .backup = {.time = saved}}});
  };
  EXPECT_THAT(warnings("shop_rows", before),
              ElementsAre(HasSubstr("`kvctl restart -p shop migrate` runs it again")));
  EXPECT_THAT(warnings("shop_rows", after), IsEmpty());
  EXPECT_THAT(warnings("shop_other", before), IsEmpty());
}

TEST_F(RemovedOneOffTest, TheResultOutlastsTheHostAndTheNextUp) {
  CompleteAndRemove(Migrated("good:1"));
  EXPECT_THAT(OnH1(), ElementsAre("web"));
  EXPECT_EQ(Value(ListHosts(context_)).hosts.size(), 1U);
  EXPECT_THAT(Value(ListApplications(context_)).at(0).problems, IsEmpty());
  const Rollout again = Value(Deploy(context_, {.package = Migrated("good:1")}));
  EXPECT_EQ(Value(WaitForRollout(context_, again)).outcome, RolloutOutcome::kSucceeded);
  EXPECT_THAT(OnH1(), ElementsAre("web"));
}

TEST_F(RemovedOneOffTest, ANewVersionRunsAndReplacesTheResult) {
  CompleteAndRemove(Migrated("good:1"));
  Value(Deploy(context_, {.package = Migrated("good:2")}));
  EndMigration(0);
  Settle();
  for (const TaskSummary& task : Value(ListTasks(context_, shop_)).tasks)
    EXPECT_EQ(task.id.host, "h1");
}

TEST_F(RemovedOneOffTest, AStopAndAStartRunItAgain) {
  CompleteAndRemove(Migrated("good:1"));
  Value(StopServices(context_, shop_, {"migrate"}, std::nullopt));
  Settle();
  Value(StartServices(context_, shop_, {"migrate"}));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("migrate", "web"));
}

TEST_F(RemovedOneOffTest, TheStartOfComposeRunsItAgain) {
  CompleteAndRemove(Migrated("good:1"));
  Value(StartInOrder(context_, {.app = shop_, .services = {"migrate"}}));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("migrate", "web"));
}

TEST_F(RemovedOneOffTest, ItRunsFirstOnAVolumeThatStartsEmpty) {
  CompleteAndRemove(WithRows());
  EXPECT_THAT(OnH1(), IsEmpty());
  Value(Deploy(context_, {.package = WithRows(), .new_volumes = {"shop_rows"}}));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("migrate"));
}

TEST_F(RemovedOneOffTest, ItRunsAgainOnceItsVolumeIsGivenUp) {
  CompleteAndRemove(WithRows());
  Value(RemoveVolumeCopies(context_, Value(ListVolumes(context_)), Disposal::kPurge));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("migrate"));
  EndMigration(0);
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("web"));
}

TEST_F(RemovedOneOffTest, TheResultLeavesTogetherWithTheDataOfADependency) {
  CompleteAndRemove(WithDatabase("api"));
  EXPECT_THAT(OnH1(), ElementsAre("api", "web")) << "it needs the database";
  Value(RemoveVolumeCopies(context_, Value(ListVolumes(context_)), Disposal::kPurge));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("api", "db", "migrate", "web"));
}

TEST_F(RemovedOneOffTest, ItRunsAgainAlthoughADependencyLacksAReplica) {
  AddHost();
  compose::Package package = WithDatabase("api", "node.hostname != h3");
  const compose::Package others =
      Shop(R"("api":{"image":"good:1","depends_on":{"db":{"condition":"service_healthy"}},)"
           R"("deploy":{"replicas":2,"placement":{"max_replicas_per_node":1,)"
           R"("constraints":["node.hostname != h1"]}}},)"
           R"("migrate":{"image":"good:1","depends_on":{"api":{"condition":"service_healthy"}},)"
           R"("deploy":{"placement":{"constraints":["node.hostname != h3"]}}})");
  for (const auto& [name, spec] : others.application.services)
    package.application.services[name] = spec;
  CompleteAndRemove(package);
  Value(RemoveVolumeCopies(context_, Value(ListVolumes(context_)), Disposal::kPurge));
  Settle();
  EXPECT_THAT(OnH1(), ::testing::Contains("migrate"));
}

TEST_F(RemovedOneOffTest, ALaterOneOffWaitsForItAlthoughTheServiceBetweenThemStaysReady) {
  compose::Package package = WithDatabase("db");
  const auto after = [](const std::string& name, const std::string& condition) {
    return absl::StrCat(R"({"image":"good:1","depends_on":{")", name, R"(":{"condition":"service_)",
                        condition, R"("}}})");
  };
  const compose::Package others =
      Shop(absl::StrCat(R"("seed":)", after("web", "healthy"), R"(,"front":)",
                        after("seed", "completed_successfully")));
  for (const auto& [name, spec] : others.application.services)
    package.application.services[name] = spec;
  CompleteAndRemove(package);
  Value(RemoveVolumeCopies(context_, Value(ListVolumes(context_)), Disposal::kPurge));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("api", "db", "front", "migrate", "web"));
  EndMigration(0);
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("api", "db", "front", "seed", "web"));
}

TEST_F(RemovedOneOffTest, ItRunsAgainIfTheVolumeOfADependencyStartsEmpty) {
  CompleteAndLose(WithDatabase("db"));
  Settle();
  Value(Deploy(context_, {.package = WithDatabase("db"), .new_volumes = {"shop_rows"}}));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("api", "db", "migrate", "web"));
}

TEST_F(RemovedOneOffTest, ItRunsOnceAfterAnIndirectDependencyHasGotItsNewVolume) {
  const compose::Package package = WithDatabase("api", "node.hostname != h1");
  CompleteAndLose(package);
  Settle();
  Value(Deploy(context_, {.package = package, .new_volumes = {"shop_rows"}}));
  Settle();
  ASSERT_THAT(OnH1(), ElementsAre("api", "web"));
  Value(CordonHost(context_, "h1"));
  AddHost();
  EndMigration(0);
  Settle();
  EXPECT_EQ(hosts_[2]->engine().Find("shop-db-1")->status, "running");
  EXPECT_EQ(hosts_[2]->engine().Find("shop-migrate-1")->status, "exited");
}

TEST_F(RemovedOneOffTest, AKeptResultEndsIfADependencyLosesItsVolumeOnAnotherHost) {
  AddHost();
  compose::Package package = WithDatabase("db", "node.hostname != h2");
  package.application.services["migrate"] =
      Migrated("good:1", R"(,"depends_on":{"db":{"condition":"service_healthy"}},)"
                         R"("deploy":{"placement":{"constraints":["node.hostname != h3"]}})")
          .application.services.at("migrate");
  CompleteAndRemove(package);
  WhenIdle(*hosts_[2]).LosePower();
  RunUntil([this] { return !rules_.truth().IsLive("h3"); });
  Value(RemoveHost(context_, "h3", Force::kNo));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("api", "web"));
  Value(RemoveVolumeCopies(context_, Value(ListVolumes(context_)), Disposal::kPurge));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("api", "db", "migrate", "web"));
}

TEST_F(RemovedOneOffTest, AResultOnALiveHostEndsIfTheVolumeOfADependencyIsGivenUp) {
  AddHost();
  compose::Package package = WithDatabase("db", "node.hostname != h2");
  package.application.services["migrate"] =
      Migrated("good:1", R"(,"depends_on":{"db":{"condition":"service_healthy"}},)"
                         R"("deploy":{"placement":{"constraints":["node.hostname != h3"]}})")
          .application.services.at("migrate");
  Value(CordonHost(context_, "h1"));
  DeployWith(package, 0);
  Value(UncordonHost(context_, "h1"));
  WhenIdle(*hosts_[2]).LosePower();
  RunUntil([this] { return !rules_.truth().IsLive("h3"); });
  Value(RemoveHost(context_, "h3", Force::kNo));
  Settle();
  const auto lacks_migration = ::testing::Not(::testing::Contains("migrate good:1"));
  EXPECT_THAT(Running(), lacks_migration);

  ASSERT_FALSE(Value(RemoveVolumes(context_, {"shop_rows"}, std::nullopt)).in_use.has_value());
  EndMigration(0);
  EXPECT_THAT(OnH1(), ::testing::Contains("db"));
  Settle();
  EXPECT_THAT(Running(), lacks_migration) << "it runs only once";
}

TEST_F(RemovedOneOffTest, ASeedWithADisabledHealthCheckRunsAgainIfItsDatabaseStartsEmpty) {
  AddHost();
  compose::Package package = WithDatabase("db", "node.hostname != h2");
  package.application.services.erase("web");
  package.application.services["migrate"] =
      Migrated("good:1", R"(,"depends_on":{"db":{"condition":"service_healthy"}},)"
                         R"("healthcheck":{"disable":true},)"
                         R"("deploy":{"placement":{"constraints":["node.hostname != h3"]}})")
          .application.services.at("migrate");
  Value(CordonHost(context_, "h1"));
  DeployWith(package, 0);
  Value(UncordonHost(context_, "h1"));
  WhenIdle(*hosts_[2]).LosePower();
  RunUntil([this] { return !rules_.truth().IsLive("h3"); });
  Value(RemoveHost(context_, "h3", Force::kNo));
  Settle();
  ASSERT_THAT(Running(), ::testing::Not(::testing::Contains("migrate good:1")));
  ASSERT_FALSE(Value(RemoveVolumes(context_, {"shop_rows"}, std::nullopt)).in_use.has_value());
  Settle();
  EXPECT_THAT(Running(), ::testing::Contains("migrate good:1"));
}

TEST_F(RemovedOneOffTest, ANewVersionRunsOnceItsAnonymousVolumeIsGivenUp) {
  const auto shop = [](const std::string& image) {
    compose::Package package = Migrated(image);
    model::ServiceSpec spec = *package.application.services.at("migrate");
    spec.mounts = {{.target = "/scratch"}};
    package.application.services["migrate"] = spec;
    return package;
  };
  CompleteAndRemove(shop("good:1"));
  Value(RemoveVolumeCopies(context_, Value(ListVolumes(context_)), Disposal::kPurge));
  Value(Deploy(context_, {.package = shop("good:2")}));
  Settle();
  EXPECT_THAT(OnH1(), ElementsAre("migrate", "web"));
}

TEST_F(RemovedOneOffTest, TheNextRemovalOfAHostDeletesAResultOnlyIfItIsUnused) {
  CompleteAndRemove(Migrated("good:1"));
  const std::string key = model::TaskStatusKey(rules_.truth().TasksOn("h2").at(0)->first);
  const auto add_and_remove = [this](const std::string& host) {
    AddHost();
    WhenIdle(*hosts_.back()).LosePower();
    RunUntil([&] { return !rules_.truth().IsLive(host); });
    Value(RemoveHost(context_, host, Force::kNo));
  };
  add_and_remove("h3");
  EXPECT_NE(Stored(key), "none");
  Value(WaitForRollout(context_, Value(Deploy(context_, {.package = Web("good:1")}))));
  add_and_remove("h4");
  EXPECT_EQ(Stored(key), "none");
}

TEST_F(RemovedOneOffTest, AnEmptyHostWithTheSameNameDoesNotRunItAgain) {
  CompleteAndRemove(Migrated("good:1"));
  sim::SimHost& successor =
      *hosts_.emplace_back(std::make_unique<sim::SimHost>(cluster_, rules_, 2));
  successor.StartAgent();
  Settle();
  EXPECT_TRUE(rules_.truth().IsLive("h2"));
  EXPECT_EQ(successor.engine().Find("shop-migrate-1"), nullptr);
  EXPECT_THAT(OnH1(), ElementsAre("web"));
}

}  // namespace
}  // namespace keelson::control
