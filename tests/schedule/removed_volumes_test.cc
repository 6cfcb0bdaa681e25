// A completed migration runs again if its database starts empty after `kvctl volume rm`.
#include <string>
#include <variant>
#include <vector>

#include "absl/algorithm/container.h"
#include "cluster/model/volume.h"
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::IsEmpty;

// The database is on h1 or h2. The migration completes on h3, which stays live.
class RemovedVolumesTest : public testing::DataFixture {
 protected:
  RemovedVolumesTest() { Deploy(After("db", "healthy")); }

  static std::string After(const std::string& name, const std::string& condition,
                           const std::string& more = "") {
    return absl::StrCat(On("h3"), R"(,"depends_on":{")", name, R"(":{"condition":"service_)",
                        condition, "\"", more, "}}");
  }
  // `migrate` is the keys of the migration, and `other` is one more service.
  void Deploy(const std::string& migrate,
              const std::string& other = Service("web", "",
                                                 After("migrate", "completed_successfully")),
              const std::string& volume = "{}") {
    const std::string db =
        Service("db", R"({"type":"volume","source":"rows","target":"/d"})",
                R"(,"deploy":{"placement":{"constraints":["node.hostname != h3"]}})");
    cluster_.ends["migrate"] = true;
    Up(absl::StrCat(db, ",", Service("migrate", "", migrate), ",", other),
       R"({"rows":)" + volume + "}");
    home_ = HostOf("db");
    first_run_ = cluster_.IdsOf("migrate");
  }

  void RemoveHome() {
    cluster_.RemoveHost(home_);
    cluster_.Settle();
  }
  // As `kvctl volume rm` does for the volume of a removed host.
  void MarkRecordAsRemoved() {
    model::Volume record = cluster_.view().resources().volumes().at("rows");
    record.removed = cluster_.now();
    cluster_.Put(model::VolumeKey("rows"), model::ToJson(record));
  }
  void ScaleDatabase(int64_t replicas) {
    Edit([replicas](model::DesiredState& desired) { desired.scale["db"] = replicas; });
  }
  // The agent removes a volume only if no container uses it.
  void ScaleDownAndRemoveVolume() {
    ScaleDatabase(0);
    cluster_.ChangeHost(home_, [this](model::HostInfo& host) {
      host.volumes.clear();
      host.volume_records.at("rows").removed = cluster_.now();
    });
    cluster_.Settle();
  }
  void ExpectSecondRunAfterTheDatabase() {
    cluster_.Step();
    cluster_.Step();
    EXPECT_THAT(cluster_.IdsOf("migrate"), IsEmpty()) << "the database is not ready";
    cluster_.Settle();
    ExpectSecondRun();
  }
  void ExpectSecondRun() const {
    EXPECT_EQ(HostOf("migrate"), "h3");
    EXPECT_NE(cluster_.IdsOf("migrate"), first_run_);
    EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
  }

  std::string home_;
  std::vector<std::string> first_run_;
};

TEST_F(RemovedVolumesTest, TheMigrationRunsAfterTheEmptyDatabaseAndItsDependentStays) {
  const std::vector<std::string> web = cluster_.IdsOf("web");
  RemoveHome();
  EXPECT_EQ(cluster_.IdsOf("migrate"), first_run_) << "the host may be admitted again";
  MarkRecordAsRemoved();
  ExpectSecondRunAfterTheDatabase();
  EXPECT_EQ(cluster_.IdsOf("web"), web);
}

TEST_F(RemovedVolumesTest, TheMigrationWaitsForAnOptionalDatabase) {
  Deploy(After("db", "healthy", R"(,"required":false)"));
  RemoveHome();
  MarkRecordAsRemoved();
  ExpectSecondRunAfterTheDatabase();
}

TEST_F(RemovedVolumesTest, AMigrationThatNoServiceAwaitsRunsAfterTheDatabaseToo) {
  Deploy(After("db", "healthy") + R"(,"restart":"no")", Service("web", "", On("h3")));
  RemoveHome();
  MarkRecordAsRemoved();
  ExpectSecondRunAfterTheDatabase();
}

TEST_F(RemovedVolumesTest, TheMigrationWaitsForADatabaseBehindAProxyDuringARollout) {
  Deploy(After("proxy", "healthy") + R"(,"restart":"no")",
         Service("proxy", "", After("db", "healthy")));
  ScaleDownAndRemoveVolume();
  model::DesiredState desired = *cluster_.view().apps().at(model::AppId("shop")).desired;
  ++desired.attempt;
  desired.scale.clear();
  cluster_.Want("shop", desired);
  ExpectSecondRunAfterTheDatabase();
}

TEST_F(RemovedVolumesTest, ASeedRunsAgainOnlyAfterTheMigration) {
  cluster_.ends["seed"] = true;
  Deploy(After("db", "healthy"), Service("seed", "", After("migrate", "completed_successfully")));
  RemoveHome();
  MarkRecordAsRemoved();
  cluster_.Step();
  for (int step = 0; step < 10 && cluster_.IdsOf("migrate").empty(); ++step) cluster_.Step();
  EXPECT_THAT(cluster_.IdsOf("seed"), IsEmpty());
  cluster_.Settle();
  ExpectSecondRun();
  EXPECT_EQ(HostOf("seed"), "h3");
}

TEST_F(RemovedVolumesTest, AWorkerLeavesItsLostHostWhileItsDatabaseIsStarting) {
  Deploy(After("db", "healthy"),
         Service("worker", "",
                 R"(,"depends_on":{"db":{"condition":"service_healthy"}},)"
                 R"("deploy":{"placement":{"constraints":["node.hostname != )" +
                     home_ + "\"]}}"));
  const model::TaskId db = cluster_.view().TasksOn(home_).front()->first;
  cluster_.Say(db, {.phase = model::Phase::kStarting});
  cluster_.Lose(HostOf("worker"));
  const std::vector<std::string> before = cluster_.IdsOf("worker");
  cluster_.Step();
  EXPECT_NE(cluster_.IdsOf("worker"), before);
}

TEST_F(RemovedVolumesTest, TheMigrationDoesNotRunOnTheKeptFilesOfADevice) {
  Deploy(After("db", "healthy"), Service("web", "", After("migrate", "completed_successfully")),
         R"({"driver_opts":{"type":"none","o":"bind","device":"/srv/rows"}})");
  ScaleDownAndRemoveVolume();
  ScaleDatabase(1);
  EXPECT_EQ(cluster_.IdsOf("migrate"), first_run_);
}

TEST_F(RemovedVolumesTest, TheMigrationWaitsForTheStartOfAStoppedDatabase) {
  RemoveHome();
  Edit([](model::DesiredState& desired) { desired.stopped_services.push_back("db"); });
  MarkRecordAsRemoved();
  cluster_.Settle();
  EXPECT_THAT(cluster_.IdsOf("db"), IsEmpty());
  EXPECT_EQ(cluster_.IdsOf("migrate"), first_run_);
  Edit([](model::DesiredState& desired) { desired.stopped_services.clear(); });
  ExpectSecondRun();
}

TEST_F(RemovedVolumesTest, TheMigrationWaitsUntilTheDatabaseIsScaledUp) {
  ScaleDownAndRemoveVolume();
  EXPECT_EQ(cluster_.IdsOf("migrate"), first_run_);
  ScaleDatabase(1);
  ExpectSecondRun();
}

TEST_F(RemovedVolumesTest, TheMigrationDoesNotRunOnAnUndeletedVolume) {
  ScaleDownAndRemoveVolume();
  cluster_.ChangeHost(home_, [](model::HostInfo& host) {
    host.volumes.push_back("rows");
    host.volume_records.at("rows").removed.reset();
    ++host.volume_records.at("rows").generation;
  });
  ScaleDatabase(1);
  EXPECT_EQ(HostOf("db"), home_);
  EXPECT_EQ(cluster_.IdsOf("migrate"), first_run_);
}

TEST_F(RemovedVolumesTest, TheMigrationDoesNotRunOnDataThatAUserHasMovedByHand) {
  ScaleDownAndRemoveVolume();
  const std::string other = home_ == "h1" ? "h2" : "h1";
  cluster_.ChangeHost(other, [](model::HostInfo& host) { host.volumes.push_back("rows"); });
  ScaleDatabase(1);
  EXPECT_EQ(HostOf("db"), other);
  EXPECT_EQ(cluster_.IdsOf("migrate"), first_run_);
}

TEST_F(RemovedVolumesTest, TheMigrationIgnoresAVolumeThatTheImageNoLongerDeclares) {
  const model::SlotId slot{{model::AppId("shop"), "db"}, 1};
  const model::Volume unused{.host = home_,
                             .owner = slot,
                             .kind = model::DataKind::kAnonymousVolume,
                             .path = "/old",
                             .generation = 1,
                             .removed = cluster_.now()};
  cluster_.ChangeHost(home_, [&](model::HostInfo& host) {
    host.volume_records[model::AnonymousVolumeName(slot, "/old")] = unused;
  });
  cluster_.Settle();
  EXPECT_EQ(cluster_.IdsOf("migrate"), first_run_);
}

TEST_F(RemovedVolumesTest, TheRecordStaysForTheMigrationAndGoesWithTheApplication) {
  ScaleDownAndRemoveVolume();
  schedule::Planner planner(cluster_.view());
  const auto deletes_record = [](const schedule::Action& action) {
    return std::holds_alternative<schedule::DeleteVolume>(action.change);
  };
  EXPECT_FALSE(absl::c_any_of(planner.Decide(cluster_.now()).actions, deletes_record));
  cluster_.Down("shop");
  EXPECT_TRUE(absl::c_any_of(planner.Decide(cluster_.now()).actions, deletes_record));
}

}  // namespace
}  // namespace keelson
