// What moves together with a volume, and when the scheduler switches its record.
#include "cluster/schedule/moves.h"

#include "cluster/schedule/data_balance.h"
#include "cluster/schedule/move_plan.h"
#include "cluster/status/goals.h"
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Key;

class MovesTest : public testing::DataFixture {
 protected:
  using Phase = model::Move::Phase;

  MovesTest() {
    for (const char* host : {"h1", "h2", "h3"})
      cluster_.ChangeHost(host, [](model::HostInfo& info) { info.features[model::kMovesFeature]; });
  }

  static std::string Mount(const std::string& source) {
    return absl::StrCat(R"({"type":")", source[0] == '/' ? "bind" : "volume", R"(","source":")",
                        source, R"(","target":"/at/)", source, "\"}");
  }

  void UpOnFirstHost(const std::string& services, const std::string& volumes = "{}") {
    for (const char* host : {"h2", "h3"}) cluster_.Lose(host);
    Up(services, volumes);
    for (const char* host : {"h2", "h3"}) cluster_.Return(host);
    for (const auto* const entry : cluster_.view().TasksOn("h1")) {
      model::TaskStatus status = *entry->second.status;
      status.running = status.ready();
      cluster_.Say(entry->first, status);
    }
  }

  absl::StatusOr<model::Move> Plan(const std::string& volume = "rows") const {
    const auto move =
        GatherMove(cluster_.view(), {volume}, schedule::Named::kByUser, cluster_.now());
    return move.ok() ? schedule::AimMove(cluster_.view(), *move, "h2") : move;
  }

  const model::Move& Stored() const { return *cluster_.view().records().Find<model::Move>({"m"}); }

  Phase Advance() {
    for (int turn = 0; turn < 4; ++turn) {
      cluster_.Make(schedule::ReconcileMoves(cluster_.view(), round_, cluster_.now()), 1);
      cluster_.Settle();
    }
    return Stored().phase;
  }

  Phase Report(const std::string& host, const model::MoveReport& report) {
    cluster_.Put(model::KeyFor<model::MoveReport>({"m", host}), ToJson(report));
    return Advance();
  }

  void Request(const std::string& services = Service("db", Mount("rows"))) {
    UpOnFirstHost(services);
    cluster_.Put(model::KeyFor<model::Move>({"m"}), ToJson(Plan().value()));
    cluster_.ChangeHost("h2", [](model::HostInfo& info) { info.volumes = {"rows"}; });
  }

  Phase Complete() {
    Report("h1", {.sealed = round_});
    return Report("h2", {.prepared = true, .complete = round_, .committed = true});
  }

  int64_t round_ = 1;
};

TEST_F(MovesTest, HostNamesMoveWithTheDataEvenIfTheRequestLacksThem) {
  Request();
  model::Volume record = cluster_.view().resources().volumes().at("rows");
  record.hostnames = {{"shop/db/1", "0123456789ab"}};
  cluster_.Put(model::VolumeKey("rows"), ToJson(record));
  Report("h2", {.prepared = true});
  Report("h1", {.sealed = round_});
  ASSERT_EQ(Report("h2", {.prepared = true, .complete = round_}), Phase::kSwitched);
  const model::Volume& moved = cluster_.view().resources().volumes().at("rows");
  EXPECT_EQ(moved.host, "h2");
  EXPECT_EQ(moved.hostnames, record.hostnames);
}

TEST_F(MovesTest, VolumesThatServicesUseTogetherMoveTogether) {
  UpOnFirstHost(Service("db", Mount("rows")) + "," +
                Service("dump", Mount("rows") + "," + Mount("dumps")) + "," +
                Service("upload", Mount("dumps")) + "," + Service("other", Mount("else")));
  EXPECT_THAT(Plan()->volumes, ElementsAre(Key("dumps"), Key("rows")));
  EXPECT_EQ(Plan()->slots.size(), 3U);
}

TEST_F(MovesTest, TheVolumesOfAnApplicationThatIsDownStayTogether) {
  UpOnFirstHost(Service("a", Mount("rows")) + "," +
                Service("b", Mount("rows") + "," + Mount("dumps")));
  cluster_.Down("shop");
  cluster_.Settle();
  EXPECT_THAT(Plan()->volumes, ElementsAre(Key("dumps"), Key("rows")));
}

TEST_F(MovesTest, AConstraintAgainstTheTargetRefusesTheMove) {
  UpOnFirstHost(Service("db", Mount("rows"), On("h1")));
  EXPECT_THAT(Plan().status().ToString(), HasSubstr("node.hostname == h1"));
}

TEST_F(MovesTest, TheConstraintOfAServiceWithoutReplicasRefusesTheMove) {
  UpOnFirstHost(Service("db", Mount("rows"), On("h1")));
  Edit([](model::DesiredState& desired) { desired.scale["db"] = 0; });
  EXPECT_THAT(Plan().status().ToString(), HasSubstr("node.hostname == h1"));
}

TEST_F(MovesTest, ADrainOfTheTargetUndoesTheMoveAtOnce) {
  Request();
  cluster_.Settings("h2", {.availability = model::Availability::kDrained});
  EXPECT_EQ(Advance(), Phase::kUndone);
  EXPECT_EQ(Stored().error, "h2 was drained meanwhile");
}

TEST_F(MovesTest, ACordonOfTheTargetDuringTheLastPassUndoesTheMove) {
  Request();
  ASSERT_EQ(Report("h2", {.prepared = true}), Phase::kStopping);
  cluster_.Settings("h2", {.availability = model::Availability::kCordoned});
  EXPECT_EQ(Complete(), Phase::kUndone);
  EXPECT_EQ(HostOf("db"), "h1");
}

TEST_F(MovesTest, TheServiceStartsOnATargetThatIsDrainedAfterTheSwitch) {
  Request();
  Report("h2", {.prepared = true});
  Report("h1", {.sealed = round_});
  ASSERT_EQ(Report("h2", {.prepared = true, .complete = round_}), Phase::kSwitched);
  cluster_.Settings("h2", {.availability = model::Availability::kDrained});
  EXPECT_EQ(Complete(), Phase::kDone);
  EXPECT_EQ(HostOf("db"), "h2");
}

TEST_F(MovesTest, TheServicesReturnToTheirDrainedHostIfTheLastPassFails) {
  Request(Service("db", Mount("rows")) + R"(,"car":{"image":"a","network_mode":"service:db",)"
                                         R"("depends_on":{"db":{"condition":"service_started"}}})");
  cluster_.Settings("h1", {.availability = model::Availability::kDrained});
  ASSERT_EQ(Report("h2", {.prepared = true}), Phase::kStopping);
  EXPECT_EQ(Report("h2", {.error = "the disk is full"}), Phase::kUndone);
  EXPECT_EQ(HostOf("db"), "h1");
  EXPECT_EQ(HostOf("car"), "h1");
}

TEST_F(MovesTest, AnApplicationWithAFixedAddressReturnsToItsDrainedHostAsAWhole) {
  Request(Service("db", Mount("rows"), R"(,"deploy":{"resources":{"reservations":{"cpus":1.5}}})") +
          R"(,"web":{"image":"a","networks":{"shop_default":{"ipv4_address":"172.28.0.5"}}},)"
          R"("car":{"image":"a","network_mode":"service:db",)"
          R"("depends_on":{"db":{"condition":"service_started"}}})");
  cluster_.Settings("h1", {.availability = model::Availability::kDrained});
  ASSERT_EQ(Report("h2", {.prepared = true}), Phase::kStopping);
  EXPECT_EQ(Report("h2", {.error = "the disk is full"}), Phase::kUndone);
  EXPECT_EQ(HostOf("db"), "h1");
  EXPECT_EQ(HostOf("web"), "h1");
  EXPECT_EQ(HostOf("car"), "h1");
}

TEST_F(MovesTest, AHostIsNotDrainedWhileItsServicesMayReturn) {
  Request();
  cluster_.Settings("h1", {.availability = model::Availability::kDrained});
  ASSERT_EQ(Report("h2", {.prepared = true}), Phase::kStopping);
  ASSERT_THAT(status::RemainingOn(cluster_.view(), "h1"), IsEmpty());
  EXPECT_TRUE(std::holds_alternative<status::Blocked>(
      status::Drained(cluster_.view(), "h1", cluster_.now())));
  Complete();
  EXPECT_TRUE(std::holds_alternative<status::Reached>(
      status::Drained(cluster_.view(), "h1", cluster_.now())));
}

TEST_F(MovesTest, AJobDoesNotStartOnTheDrainedHostOfItsData) {
  UpOnFirstHost(Service("db", Mount("rows")));
  cluster_.Settings("h1", {.availability = model::Availability::kDrained});
  cluster_.Run("shop", "dump", R"({"image":"a","volumes":[)" + Mount("rows") + "]}");
  cluster_.Settle();
  EXPECT_THAT(cluster_.HostsOf("dump"), IsEmpty());
}

TEST_F(MovesTest, ANewRolloutStartsNothingOnTheCordonedHostOfItsData) {
  UpOnFirstHost(Service("db", Mount("rows")));
  Edit([](model::DesiredState& desired) { desired.scale["db"] = 0; });
  cluster_.Settings("h1", {.availability = model::Availability::kCordoned});
  Edit([](model::DesiredState& desired) { desired.scale["db"] = 1; });
  EXPECT_THAT(cluster_.HostsOf("db"), IsEmpty());
  EXPECT_THAT(Waiting(), HasSubstr("h1 is cordoned"));
}

TEST_F(MovesTest, AnOlderAgentRefusesTheMove) {
  UpOnFirstHost(Service("db", Mount("rows")));
  cluster_.ChangeHost("h2", [](model::HostInfo& info) { info.features.clear(); });
  EXPECT_THAT(Plan().status().ToString(), HasSubstr("h2 is too old"));
}

TEST_F(MovesTest, TheServiceRunsDuringTheCopyAndStopsForTheLastPass) {
  Request();
  EXPECT_EQ(Advance(), Phase::kCopying);
  EXPECT_EQ(HostOf("db"), "h1");
  EXPECT_EQ(Report("h2", {.prepared = true}), Phase::kStopping);
  EXPECT_THAT(cluster_.HostsOf("db"), IsEmpty());
  EXPECT_EQ(Report("h1", {.sealed = round_}), Phase::kStopping);
  EXPECT_EQ(Complete(), Phase::kDone);
  EXPECT_EQ(HostOf("db"), "h2");
  EXPECT_FALSE(Stored().keep_old);
}

TEST_F(MovesTest, ATargetThatLosesItsCapacityDuringTheCopyStopsNothing) {
  Request(Service("db", Mount("rows"), R"(,"deploy":{"resources":{"reservations":{"cpus":1.5}}})"));
  const auto running = cluster_.IdsOf("db");
  cluster_.ChangeHost("h2", [](model::HostInfo& info) { info.cpus = 1; });
  EXPECT_EQ(Report("h2", {.prepared = true}), Phase::kUndone);
  EXPECT_EQ(cluster_.IdsOf("db"), running);
}

TEST_F(MovesTest, ReportsFromBeforeARestoreDoNotAllowTheSwitch) {
  Request();
  Report("h2", {.prepared = true, .complete = 1});
  round_ = 2;
  EXPECT_EQ(Report("h1", {.sealed = 1}), Phase::kStopping);
  EXPECT_EQ(Complete(), Phase::kDone);
}

TEST_F(MovesTest, TheServiceReturnsToItsOldCopyIfTheTargetIsLost) {
  Request();
  Report("h2", {.prepared = true});
  cluster_.Lose("h2");
  EXPECT_EQ(Advance(), Phase::kUndone);
  EXPECT_EQ(HostOf("db"), "h1");
}

TEST_F(MovesTest, AServiceThatFailsAfterTheSwitchKeepsTheOldCopyButDoesNotReturnToIt) {
  Request();
  cluster_.fails["db"] = cluster_.last_release();
  EXPECT_EQ(Complete(), Phase::kDone);
  EXPECT_TRUE(Stored().keep_old);
  EXPECT_THAT(Stored().error.value_or(""), HasSubstr("shop/db/1 fails"));
  EXPECT_EQ(HostOf("db"), "h2");
}

TEST_F(MovesTest, AMoveWaitsForARunningJob) {
  Request();
  cluster_.Run("shop", "dump", R"({"image":"a","volumes":[)" + Mount("rows") + "]}");
  cluster_.Settle();
  EXPECT_EQ(Report("h2", {.prepared = true}), Phase::kCopying);
  cluster_.EndRun("shop", "dump");
  EXPECT_EQ(Advance(), Phase::kStopping);
}

TEST_F(MovesTest, ACompletedServiceDoesNotRunAgain) {
  cluster_.ends["seed"] = true;
  Request(Service("db", Mount("rows")) + "," + Service("seed", Mount("rows")));
  const auto completed = cluster_.IdsOf("seed");
  EXPECT_EQ(Complete(), Phase::kDone);
  EXPECT_EQ(cluster_.IdsOf("seed"), completed);
}

TEST_F(MovesTest, ADrainKeepsAnApplicationsVolumesTogetherAndLeavesItsHostPaths) {
  UpOnFirstHost(Service("a", Mount("one")) + "," + Service("b", Mount("two")) + "," +
                Service("c", Mount("/srv/c")));
  const schedule::DataMoves plan = schedule::PlanEvacuation(cluster_.view(), "h1", cluster_.now());
  ASSERT_EQ(plan.moves.size(), 2U);
  EXPECT_EQ(plan.moves[0].to, plan.moves[1].to);
  EXPECT_THAT(plan.staying, ElementsAre(Key("shop/c/1:/srv/c")));
}

TEST_F(MovesTest, AVolumeThatBindsAHostPathDoesNotKeepOtherVolumesOnADrainedHost) {
  UpOnFirstHost(Service("a", Mount("bound")) + "," + Service("b", Mount("plugin")) + "," +
                    Service("c", Mount("rows")),
                R"({"bound":{"driver_opts":{"type":"none","o":"bind","device":"/srv/a"}},
                    "plugin":{"driver":"other"},"rows":{"driver":"local"}})");
  const schedule::DataMoves plan = schedule::PlanEvacuation(cluster_.view(), "h1", cluster_.now());
  ASSERT_EQ(plan.moves.size(), 1U);
  EXPECT_THAT(plan.moves[0].volumes, ElementsAre(Key("rows")));
  EXPECT_THAT(plan.staying, ElementsAre(Key("bound"), Key("plugin")));
  EXPECT_EQ(Plan("bound").status(), absl::OkStatus());
}

}  // namespace
}  // namespace keelson
