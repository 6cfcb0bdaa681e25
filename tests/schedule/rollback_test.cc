// What fails a release, and what its rollback spares.
#include "base/json_value.h"
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class RollbackTest : public testing::DataFixture {
 protected:
  static constexpr char kRows[] = R"({"type":"volume","source":"rows","target":"/d"})";
  static constexpr char kAsks[] = R"(,"deploy":{"update_config":{"failure_action":"rollback"}})";

  static std::string Db(const std::string& image, const std::string& more = "") {
    return Service("db", kRows, more, image) + ",";
  }
  static std::string Migrate(const std::string& image, const std::string& more = "") {
    return Service("migrate", "", R"(,"container_name":"m")" + more, image) + ",";
  }
  static std::string Web(const std::string& image, const std::string& more = "") {
    return Service("web", "", more, image);
  }
  static std::string After(const std::string& service, const std::string& state = "healthy") {
    return absl::StrCat(R"(,"depends_on":{")", service, R"(":{"condition":"service_)", state,
                        "\"}}");
  }
  static std::string WebAfterMigration(const std::string& image) {
    return Web(image, After("migrate", "completed_successfully"));
  }
  // The name of a new container's image is its state, until Become() gives it another.
  static model::TaskStatus StatusFor(const std::string& state) {
    model::TaskStatus status{.phase = model::Phase::kRunning, .running = true, .container = "c"};
    if (state == "broken") return {.phase = model::Phase::kFailed, .container = "c"};
    if (state.starts_with("done")) return {.phase = model::Phase::kComplete, .container = "c"};
    if (state != "slow")
      status.health = state == "sick" ? model::Health::kFailing : model::Health::kReady;
    return status;
  }
  void Play() {
    for (int turn = 0; turn < 25; ++turn) {
      cluster_.Step();
      const auto before = cluster_.view().tasks();
      cluster_.Obey();
      for (const auto& [id, task] : before) {
        if (task.status || !task.allocation) continue;
        const std::string& image = task.allocation->spec->image;
        starts_[task.allocation->service()].push_back(image);
        const auto state = states_.find(task.allocation->service());
        cluster_.Say(id, StatusFor(state != states_.end() ? state->second : image));
      }
    }
    EXPECT_EQ(cluster_.Step(), 0U);
  }
  void Deploy(const std::string& services, const std::string& volumes = "{}") {
    cluster_.Up("shop", "{" + services + "}", volumes);
    Play();
  }
  void Become(const std::string& service, const std::string& state) {
    const auto tasks = cluster_.view().tasks();
    for (const auto& [id, task] : tasks) {
      if (task.slot()->service.name == service) cluster_.Say(id, StatusFor(state));
    }
    Play();
  }
  // A scheduler of release d3e5289 keeps the fields that it does not know.
  void WriteAsEarlierScheduler(const std::string& step, int64_t release, int64_t good) {
    JsonValue record = ParseJson(model::ToJson(status())).value();
    const JsonValue changes = ParseJson(absl::StrCat(R"({"step":")", step, R"(","release":)",
                                                     release, R"(,"good":)", good, "}"))
                                  .value();
    for (const auto& [name, value] : changes.members) record.Set(name, value);
    cluster_.Put(model::RolloutStatusKey(model::AppId("shop")), ToJson(record));
  }
  void BreakForGood(const std::string& service) { Become(service, states_[service] = "sick"); }
  const model::RolloutStatus& status() const { return cluster_.StatusOf("shop"); }

  std::map<std::string, std::vector<std::string>> starts_;  // The images, by service.
  std::map<std::string, std::string> states_;               // Overrides the image's state.
};

TEST_F(RollbackTest, AServiceWithDataStaysOnANewImageThatHasBecomeReady) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("8") + Web("broken", After("db")));
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(starts_["db"], ElementsAre("7", "8"));
  EXPECT_THAT(cluster_.ImagesOf("web"), ElementsAre("1"));
  EXPECT_THAT(status().message, HasSubstr("db stays on release 2"));
  Deploy(Db("broken") + Web("2"));
  EXPECT_THAT(starts_["db"], ElementsAre("7", "8", "broken", "8"));
}

TEST_F(RollbackTest, AVolumeOfTheImageCountsAsData) {
  cluster_.image_volumes = {{"7", "/data"}, {"8", "/data"}};
  Deploy(Service("db", "", "", "7") + "," + Web("1"));
  Deploy(Service("db", "", "", "8") + "," + Web("broken", After("db")));
  EXPECT_THAT(starts_["db"], ElementsAre("7", "8"));
}

TEST_F(RollbackTest, ARemovedVolumeOfAFormerImageDoesNotCountAsData) {
  cluster_.image_volumes = {{"7", "/data"}};
  Deploy(Service("db", "", "", "7") + "," + Web("1"));
  Deploy(Service("db", "", "", "8") + "," + Web("1"));
  cluster_.ChangeHost(HostOf("db"), [](model::HostInfo& host) {
    host.volumes.clear();
    host.volume_records.at("shop_db_1_data").removed = 5;
  });
  Deploy(Service("db", "", "", "9") + "," + Web("broken", After("db")));
  EXPECT_THAT(starts_["db"], ElementsAre("7", "8", "9", "8"));
}

TEST_F(RollbackTest, AServiceReturnsIfItsFileAsksForThat) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("8", kAsks) + Web("broken", After("db")));
  EXPECT_THAT(starts_["db"], ElementsAre("7", "8", "7"));
}

TEST_F(RollbackTest, AServiceWithEphemeralDataReturns) {
  const std::string volumes = R"({"rows":{"x-ephemeral":true}})";
  Deploy(Db("7") + Web("1"), volumes);
  Deploy(Db("8") + Web("broken", After("db")), volumes);
  EXPECT_THAT(starts_["db"], ElementsAre("7", "8", "7"));
}

TEST_F(RollbackTest, AServiceWithTheSameImageReturns) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("7", R"(,"hostname":"x")") + Web("broken", After("db")));
  EXPECT_EQ(status().good, 1);
  EXPECT_THAT(starts_["db"], ElementsAre("7", "7", "7"));
}

TEST_F(RollbackTest, AnImageThatWasReadyInAnOvertakenReleaseIsRestored) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("8") + Web("slow"));
  Deploy(Db("broken") + Web("2"));
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(starts_["db"], ElementsAre("7", "8", "broken", "8"));
}

TEST_F(RollbackTest, AnImageThatBecomesReadyAfterItsReleaseWasOvertakenIsRestored) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("slow") + Web("1"));
  Deploy(Db("broken", After("web")) + Web("slow"));
  Become("db", "ready");
  Become("web", "ready");
  EXPECT_THAT(starts_["db"], ElementsAre("7", "slow", "broken", "slow"));
}

TEST_F(RollbackTest, AStartingServiceOfAnOvertakenReleaseGoesOnUntilItFails) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("sick") + Web("1"));
  Deploy(Db("9", After("web")) + Web("broken"));
  EXPECT_THAT(starts_["db"], ElementsAre("7", "sick"));
  EXPECT_THAT(cluster_.ImagesOf("web"), ElementsAre("1"));
  Become("db", "broken");
  EXPECT_THAT(starts_["db"], ElementsAre("7", "sick", "7"));
}

TEST_F(RollbackTest, DataThatAnotherServiceHasTakenOverDoesNotGetTheOldImage) {
  Deploy(Db("7") + Web("1"));
  Deploy(Service("db", "", "", "proxy") + "," + Service("redis", kRows, "", "8") + "," +
         Web("broken", After("redis")));
  EXPECT_THAT(starts_["db"], ElementsAre("7", "proxy"));
  EXPECT_THAT(status().message, HasSubstr("nothing is rolled back"));
}

TEST_F(RollbackTest, TheRetryOfAnOlderKvctlSparesDataAndMigrations) {
  Deploy(Db("7") + Migrate("done1") + WebAfterMigration("1"));
  Deploy(Db("8") + Migrate("done2", After("db")) + WebAfterMigration("broken"));
  cluster_.Want("shop", {.release = 2, .scale = {{"web", 2}}, .attempt = 1});
  Play();
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(starts_["db"], ElementsAre("7", "8"));
  EXPECT_THAT(starts_["migrate"], ElementsAre("done1", "done2"));
}

TEST_F(RollbackTest, AServiceThatFailsAfterItWasReadyIsNotDowngraded) {
  const std::string monitor = R"(,"deploy":{"update_config":{"monitor":60000000000}})";
  Deploy(Db("7") + Web("1"));
  Deploy(Db("8", monitor) + Web("1"));
  Become("db", "broken");
  EXPECT_EQ(status().step, Step::kFailed);
  EXPECT_THAT(starts_["db"], ElementsAre("7", "8"));
}

TEST_F(RollbackTest, AStartingServiceGoesOnWhileTheOthersReturn) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("slow") + Web("broken", After("db", "started")));
  EXPECT_THAT(cluster_.ImagesOf("web"), ElementsAre("1"));
  for (const char* state : {"sick", "ready", "broken"}) Become("db", state);
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(starts_["db"], ElementsAre("7", "slow"));
}

TEST_F(RollbackTest, AStartingServiceReturnsOnceItFails) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("slow") + Web("broken", After("db", "started")));
  Become("db", "broken");
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(starts_["db"], ElementsAre("7", "slow", "7"));
  EXPECT_THAT(status().kept, IsEmpty());
}

TEST_F(RollbackTest, AKeptServiceKeepsItsNewDependency) {
  Deploy(Db("7") + Web("1"));
  Deploy(Service("keys", "") + "," + Db("8", After("keys")) + Web("broken", After("db")));
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(cluster_.ImagesOf("keys"), ElementsAre("a"));
}

TEST_F(RollbackTest, TheDataOfARenamedServiceDoesNotGetTheOldImage) {
  Deploy(Db("7") + Web("1"));
  Deploy(Service("redis", kRows, "", "8") + "," + Web("broken", After("redis")));
  EXPECT_EQ(status().step, Step::kFailed);
  EXPECT_THAT(starts_["db"], ElementsAre("7"));
  EXPECT_THAT(status().message, HasSubstr("nothing is rolled back"));
}

TEST_F(RollbackTest, ADatabaseDoesNotRunUnderItsNamesOfTwoReleases) {
  Deploy(Db("7") + Web("1"));
  Deploy(Service("redis", kRows, "", "8") + "," + Web("slow"));
  Deploy(Db("8") + Web("broken", After("db")));
  EXPECT_THAT(starts_["redis"], ElementsAre("8"));
  EXPECT_THAT(status().message, HasSubstr("nothing is rolled back"));
}

TEST_F(RollbackTest, ASlowMigrationOutlastsTheDefaultTimeoutAndANewAttempt) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("sick") + Web("1"));
  cluster_.Want("shop", {.release = 2, .paused = true, .attempt = 1});
  Play();
  cluster_.Want("shop", {.release = 2, .attempt = 2});
  Play();
  EXPECT_THAT(Waiting(), HasSubstr("may be migrating"));
  Become("db", "ready");
  EXPECT_EQ(status().step, Step::kReady);
  EXPECT_THAT(starts_["db"], ElementsAre("7", "sick"));
}

TEST_F(RollbackTest, ATimeoutOfTheFileEndsAServiceWithData) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("sick", R"(,"healthcheck":{"retries":2})") + Web("1"));
  EXPECT_THAT(starts_["db"], ElementsAre("7", "sick", "7"));
}

TEST_F(RollbackTest, AFirstReleaseStillFailsByTheDefaultTimeout) {
  Deploy(Db("sick") + Web("1"));
  EXPECT_EQ(status().step, Step::kFailed);
}

TEST_F(RollbackTest, ACompletedMigrationStaysCompleted) {
  Deploy(Migrate("done1") + WebAfterMigration("1"));
  Deploy(Migrate("done2") + WebAfterMigration("broken"));
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(starts_["migrate"], ElementsAre("done1", "done2"));
}

TEST_F(RollbackTest, TheOldMigrationDoesNotFollowOneThatHasFailed) {
  Deploy(Migrate("done1") + WebAfterMigration("1"));
  Deploy(Migrate("broken") + WebAfterMigration("2"));
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(starts_["migrate"], ElementsAre("done1", "broken"));
  EXPECT_THAT(starts_["web"], ElementsAre("1"));
}

TEST_F(RollbackTest, AMigrationThatTheFailedReleaseRemovedDoesNotRunAgain) {
  Deploy(Migrate("done1") + Web("1"));
  Deploy(Web("broken"));
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(starts_["migrate"], ElementsAre("done1"));
}

TEST_F(RollbackTest, AMigrationRunsAgainIfItsFileAsksForThat) {
  Deploy(Migrate("done1") + WebAfterMigration("1"));
  Deploy(Migrate("done2", kAsks) + WebAfterMigration("broken"));
  EXPECT_THAT(starts_["migrate"], ElementsAre("done1", "done2", "done1"));
}

TEST_F(RollbackTest, AServerThatExitsWithZeroIsNoMigration) {
  Deploy(Migrate("server") + Web("1"));
  Deploy(Migrate("done") + Web("broken", After("migrate")));
  EXPECT_THAT(starts_["migrate"], ElementsAre("server", "done", "server"));
}

TEST_F(RollbackTest, AnUnchangedServiceNeitherFailsAReleaseNorHoldsUpARollback) {
  Deploy(Db("7") + Web("1"));
  BreakForGood("db");
  Deploy(Db("7") + Web("2"));
  EXPECT_EQ(status().step, Step::kReady);
  EXPECT_TRUE(status().failing.contains("db"));
  Deploy(Db("7") + Web("broken"));
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(cluster_.ImagesOf("web"), ElementsAre("2"));
  Become("db", "ready");
  EXPECT_THAT(status().failing, IsEmpty());
}

TEST_F(RollbackTest, AChangedServiceFailsWithTheDependencyForWhichItWaits) {
  Deploy(Db("7") + Web("1", After("db")));
  BreakForGood("db");
  Deploy(Db("7") + Web("2", After("db")));
  EXPECT_EQ(status().step, Step::kRolledBack);
}

TEST_F(RollbackTest, AnUnchangedServiceKeepsWaitingForItsFailedDependency) {
  const std::string others = Db("7") + Service("worker", "", After("db")) + ",";
  Deploy(others + Web("1"));
  cluster_.Want("shop", {.release = 1, .scale = {{"worker", 0}}});
  BreakForGood("db");
  Deploy(others + Web("2"));
  EXPECT_EQ(status().good, 2);
  EXPECT_THAT(cluster_.ImagesOf("worker"), IsEmpty());
}

TEST_F(RollbackTest, ARecreatedServiceCountsAsChanged) {
  Deploy(Db("7") + Web("1"));
  states_["web"] = "broken";
  cluster_.Up("shop", "{" + Db("7", R"(,"hostname":"x")") + Web("1") + "}");
  cluster_.Want("shop", {.release = 2, .renewed = {{"web", 1}}});
  Play();
  EXPECT_EQ(status().good, 1);
}

TEST_F(RollbackTest, AReleaseOfAnOlderKvctlThatDropsAKeyIsRefused) {
  Deploy(Web("1"));
  Deploy(Web("2", R"(,"all_keys":true,"registry_links":{"a":"b"})"));
  Deploy(Web("3"));
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(status().message, HasSubstr("too old to keep x-external-links"));
  Deploy(Web("1"));  // As `rollout undo --to 1` does.
  EXPECT_THAT(starts_["web"], ElementsAre("1", "2", "1"));
}

TEST_F(RollbackTest, AnOlderKvctlDropsNoKeyThatIsTheOnlyChangeSinceItsLastRelease) {
  Deploy(Web("1"));
  Deploy(Web("1", R"(,"all_keys":true,"registry_links":{"a":"b"})"));
  Deploy(Web("1", R"(,"x-external-links":["b:a"])"));
  EXPECT_EQ(status().good, 2);
}

TEST_F(RollbackTest, AReleaseOfThePreviousKvctlThatDropsANewerFieldIsRefused) {
  for (const std::string field : {R"(,"unset_environment":["TZ"])", R"(,"underscore_names":true)",
                                  R"(,"networks":{"shop_default":{"interface_name":"lan"}})",
                                  R"(,"network_mode":"bridge","networks":{"shop_link_db":{}})"}) {
    Deploy(Web("1", field));
    ASSERT_EQ(status().step, Step::kReady) << field << status().message;
    Deploy(Web("2"));
    EXPECT_EQ(status().step, Step::kRolledBack) << field;
    EXPECT_THAT(status().message, HasSubstr("too old to keep"));
    // Removes the service, so that the next round drops nothing of this one.
    Deploy(Service("other", "", "", "1"));
  }
  EXPECT_THAT(starts_["web"], ::testing::Each("1"));
}

TEST_F(RollbackTest, AnOlderKvctlStartsNoNewJobAsAService) {
  const std::string job = Service("purge", "", R"(,"x-schedule":"@daily")") + ",";
  Deploy(job + Web("1"));
  EXPECT_EQ(status().step, Step::kFailed);
  Deploy(Web("1"));
  Deploy(job + Web("2"));
  EXPECT_EQ(status().step, Step::kRolledBack);
  EXPECT_THAT(status().message, HasSubstr("too old to keep x-schedule"));
  EXPECT_THAT(starts_["purge"], IsEmpty());
}

TEST_F(RollbackTest, AJobThatAlreadyRunsAsAServiceGoesOn) {
  const std::string job = Service("purge", "", R"(,"x-schedule":"@daily")") + ",";
  Deploy(job + Web("1"));
  WriteAsEarlierScheduler("ready", 1, 1);
  Deploy(job + Web("2"));
  EXPECT_EQ(status().good, 2);
}

TEST_F(RollbackTest, AnImageThatAnEarlierSchedulerHasReplacedDoesNotReturn) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("8") + Web("slow"));
  cluster_.Up("shop", "{" + Db("9") + Web("1") + "}");
  WriteAsEarlierScheduler("ready", 3, 3);
  Deploy(Db("broken") + Web("1"));
  EXPECT_THAT(cluster_.ImagesOf("db"), ElementsAre("9"));
}

TEST_F(RollbackTest, AServiceThatAnEarlierSchedulerHasSeenReadyIsNotDowngraded) {
  Deploy(Db("7") + Web("1"));
  Deploy(Db("slow") + Web("broken", After("db", "started")));
  WriteAsEarlierScheduler("undone", 2, 3);
  Become("db", "broken");
  EXPECT_THAT(starts_["db"], ElementsAre("7", "slow"));
}

TEST_F(RollbackTest, AMigrationThatAnEarlierSchedulerHasReplacedDoesNotRunAgain) {
  Deploy(Migrate("done1") + WebAfterMigration("1"));
  Deploy(Migrate("done2") + WebAfterMigration("slow"));
  cluster_.Put(model::RolloutStatusKey(model::AppId("shop")),
               model::ToJson(model::RolloutStatus{.release = 2, .good = 1, .since = 1}));
  Become("web", "broken");
  EXPECT_THAT(starts_["migrate"], ElementsAre("done1", "done2"));
}

}  // namespace
}  // namespace keelson
