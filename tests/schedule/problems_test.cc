// The problems that the scheduler's records show, and the alerts that follow from them.
#include "cluster/events/alerts.h"
#include "cluster/events/store_probe.h"
#include "cluster/model/backup_records.h"
#include "cluster/model/codec.h"
#include "cluster/model/event.h"
#include "cluster/model/restore_marks.h"
#include "cluster/model/route_health.h"
#include "cluster/status/problem.h"
#include "cluster/status/restore.h"
#include "tests/schedule/data_fixture.h"

namespace keelson::testing {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ProblemsTest : public DataFixture {
 protected:
  using Texts = std::vector<std::string>;

  ProblemsTest() { cluster_.Put(cluster_keys::kScheduler, "h1"); }

  Texts Ids() const {
    Texts ids;
    for (const status::Problem& one :
         status::ProblemsOf(cluster_.view(), cluster_.now(), observed_)) {
      ids.push_back(one.id());
    }
    return ids;
  }
  status::Problem OfShop() const {
    return status::ServiceProblemsOf(cluster_.view(), model::AppId("shop"), cluster_.now()).at(0);
  }
  void Report(const model::TaskStatus& state) {
    const model::TaskId task = cluster_.view().tasks().begin()->first;
    cluster_.Say(task, state);
  }
  void SetDiskLow(bool low) {
    cluster_.ChangeHost("h2", [&](model::HostInfo& info) {
      info.conditions.disk_reserve = model::Condition{!low, "97% are used", cluster_.now()};
    });
  }
  // Returns "+ID" for each alert that begins in that time, and "-ID" for each that ends.
  Texts AlertsWithin(int seconds) {
    Texts sent;
    for (int i = 0; i < seconds; ++i) {
      cluster_.Pass(1000);
      for (const auto& [id, event] :
           tracker_.Changes(open_, cluster_.view(), cluster_.now(), observed_)) {
        sent.push_back((event.resolved ? "-" : "+") + id);
        open_[id] = event;
        if (event.resolved) open_.erase(id);
      }
    }
    return sent;
  }

  status::Observations observed_;
  events::AlertTracker tracker_;
  events::Alerts open_;
};

TEST_F(ProblemsTest, ServicesThatAreReadyStoppedOrScaledToZeroHaveNone) {
  Up(R"("a":{"image":"a"},"b":{"image":"a"},"c":{"image":"a"})");
  Edit([](model::DesiredState& desired) {
    desired.stopped_services = {"b"};
    desired.scale["c"] = 0;
  });
  EXPECT_THAT(Ids(), IsEmpty());
}

TEST_F(ProblemsTest, ACompletedServiceHasNone) {
  Up(Service("web", ""));
  Report({.phase = model::Phase::kComplete});
  EXPECT_THAT(Ids(), IsEmpty());
}

TEST_F(ProblemsTest, ACrashLoopIsAWarningThatEndsWithIt) {
  Up(Service("web", ""));
  Report({.health = model::Health::kFailing});
  ASSERT_THAT(Ids(), ElementsAre("service-failing/service shop/web"));
  EXPECT_EQ(OfShop().severity, status::Severity::kWarning);
  EXPECT_THAT(OfShop().advice, HasSubstr("`kvctl logs -p shop web`"));
  Report({.phase = model::Phase::kRunning, .running = true, .health = model::Health::kReady});
  EXPECT_THAT(Ids(), IsEmpty());
}

TEST_F(ProblemsTest, ASlowCrashLoopLastsUntilTheContainerHasBeenReadyForAMinute) {
  Up(Service("web", ""));
  Report({.phase = model::Phase::kRunning,
          .running = true,
          .health = model::Health::kReady,
          .exit_code = 4,
          .restarts = 3,
          .since = cluster_.now()});
  cluster_.Pass(59'000);
  ASSERT_THAT(Ids(), ElementsAre("service-failing/service shop/web"));
  EXPECT_THAT(OfShop().cause, HasSubstr("exited 3 times, last with code 4"));
  cluster_.Pass(1000);
  EXPECT_THAT(Ids(), IsEmpty());
}

TEST_F(ProblemsTest, AServiceIsUnplacedUntilAHostFits) {
  Up(Service("web", "", On("h4")));
  EXPECT_THAT(Ids(), ElementsAre("service-unplaced/service shop/web"));
  cluster_.Host("h4");
  cluster_.Settle();
  EXPECT_THAT(Ids(), IsEmpty());
}

TEST_F(ProblemsTest, AServiceThatNoSchedulerHasSeenIsDown) {
  cluster_.Delete(cluster_keys::kScheduler);
  cluster_.Up("shop", R"({"web":{"image":"a"}})");
  EXPECT_THAT(Ids(), ElementsAre("no-scheduler/the cluster", "service-down/service shop/web"));
}

TEST_F(ProblemsTest, TheLastReportOfALostHostIsNoProofOfService) {
  Up(Service("web", "", On("h2")));
  cluster_.Lose("h2");
  EXPECT_THAT(OfShop().cause, HasSubstr("its host h2 is lost"));
}

TEST_F(ProblemsTest, AFirstStartCausesAnAlertOnlyAfterTenMinutes) {
  cluster_.Up("shop", R"({"web":{"image":"a"}})");
  cluster_.Step();
  EXPECT_THAT(Ids(), ElementsAre("service-down/service shop/web"));
  EXPECT_THAT(AlertsWithin(599), IsEmpty());
  EXPECT_THAT(AlertsWithin(3), ElementsAre("+service-down/service shop/web"));
}

TEST_F(ProblemsTest, AReplicaMayStartSlowlyWhileAnotherOneServes) {
  Up(Service("web", "", R"(,"deploy":{"replicas":2})"));
  Report({.phase = model::Phase::kStarting});
  EXPECT_THAT(AlertsWithin(599), IsEmpty());
  EXPECT_THAT(AlertsWithin(3), ElementsAre("+service-down/service shop/web"));
}

TEST_F(ProblemsTest, AnOutageCausesAnAlertAfterAMinuteThatOutlastsAChangeOfItsCause) {
  Up(Service("web", ""));
  Report({.phase = model::Phase::kStarting});
  EXPECT_THAT(AlertsWithin(59), IsEmpty());
  EXPECT_THAT(AlertsWithin(3), ElementsAre("+service-down/service shop/web"));
  Report({.health = model::Health::kFailing});
  EXPECT_THAT(AlertsWithin(100), ElementsAre("+service-failing/service shop/web"));
}

TEST_F(ProblemsTest, AGlobalServiceDoesNotMissALostHost) {
  Up(Service("web", "", R"(,"deploy":{"mode":"global"})"));
  Lose("h2");
  EXPECT_THAT(Ids(), ElementsAre("host-lost/host h2"));
}

TEST_F(ProblemsTest, TheServicesAndVolumesOfALostHostShareTheirAlerts) {
  for (const std::string app : {"a", "b", "c", "d", "e"}) {
    const std::string mount = R"({"type":"volume","target":"/rows","source":")" + app + "_rows\"}";
    cluster_.Up(app, "{" + Service("db", mount, On("h2")) + "}", "{\"" + app + "_rows\":{}}");
  }
  cluster_.Settle();
  Lose("h2");
  EXPECT_THAT(Ids(), Contains("service-unplaced/service e/db"));
  ASSERT_THAT(AlertsWithin(100),
              ElementsAre("+host-lost/host h2", "+service-unplaced/services on h2",
                          "+volume-unavailable/volumes on h2"));
  EXPECT_THAT(open_.at("service-unplaced/services on h2").why, HasSubstr("service e/db"));

  cluster_.Return("h2");
  EXPECT_THAT(AlertsWithin(10), IsEmpty());
  cluster_.Settle();
  EXPECT_EQ(AlertsWithin(70).size(), 3U);
  EXPECT_THAT(open_, IsEmpty());
}

TEST_F(ProblemsTest, TheMemberOfADrainedHostHasTimeForAReboot) {
  cluster_.Settings("h2", {.availability = model::Availability::kDrained});
  Lose("h2");
  observed_.members.emplace().push_back({"h2", "connection refused"});
  EXPECT_THAT(AlertsWithin(599), IsEmpty());
  EXPECT_THAT(AlertsWithin(3), ElementsAre("+member-down/member h2"));
}

TEST_F(ProblemsTest, ARestrictedUserSeesNoProblemOfAnotherApplication) {
  const model::Volume volume{
      .host = "gone", .owner = {{model::AppId("other"), "db"}, 1}, .generation = 1};
  cluster_.Put(model::VolumeKey("other_rows"), ToJson(volume));
  EXPECT_THAT(Ids(), ElementsAre("volume-unavailable/volume other_rows"));
  observed_.partial = true;
  EXPECT_THAT(Ids(), IsEmpty());
}

TEST_F(ProblemsTest, ARestoreIsAdvisedOnlyForAVolumeWithABackup) {
  const model::Volume volume{
      .host = "gone", .owner = {{model::AppId("shop"), "db"}, 1}, .generation = 1};
  cluster_.Put(model::VolumeKey("shop_rows"), ToJson(volume));
  const auto advice = [this] {
    return status::ProblemsOf(cluster_.view(), cluster_.now()).at(0).advice;
  };
  EXPECT_THAT(advice(), HasSubstr("No backup of it is known"));
  model::BackupStatus backups{.target = "offsite"};
  backups.newest["shop_rows"].time = 1;
  backups.newest["shop_rows"].record = volume;
  cluster_.Put(model::KeyFor<model::BackupStatus>({.scope = "shop"}), model::EncodeText(backups));
  EXPECT_THAT(advice(), HasSubstr("`kvctl volume restore -p shop shop_rows`"));
}

TEST_F(ProblemsTest, APortThatAnotherHostCannotOpenIsNoFaultOfTheReplica) {
  Up(Service("web", "", R"(,"ports":[{"target":80,"published":8080,"protocol":"tcp"}])"));
  cluster_.ChangeHost("h3", [](model::HostInfo& info) {
    info.conditions.failed_ports = {{.port = 8080, .protocol = "tcp", .error = "held"}};
  });
  EXPECT_THAT(OfShop().cause, HasSubstr("is not reachable for all clients: h3 cannot open port"));
}

TEST_F(ProblemsTest, AReplicaThatRestartsHasItsCauseInItsLog) {
  Up(Service("web", ""));
  Report({.phase = model::Phase::kStarting, .restarts = 1});
  EXPECT_THAT(OfShop().advice, HasSubstr("`kvctl logs -p shop web`"));
}

TEST_F(ProblemsTest, TheSidecarOfAStoppedServiceCausesNoAlert) {
  Up(R"("car":{"image":"a","network_mode":"service:web"},"web":{"image":"a"})");
  Edit([](model::DesiredState& desired) { desired.stopped_services = {"web"}; });
  model::TaskId car;
  for (const auto& [id, task] : cluster_.view().tasks()) {
    if (task.allocation && task.allocation->service() == "car") car = id;
  }
  cluster_.Say(car, {.phase = model::Phase::kRunning, .running = true});
  EXPECT_THAT(OfShop().advice, HasSubstr("`kvctl start -p shop web`"));
  EXPECT_THAT(AlertsWithin(100), IsEmpty());
}

TEST_F(ProblemsTest, TheSidecarOfAStoppedServiceMayFailToStartAfterAReboot) {
  Up(R"("car":{"image":"a","network_mode":"service:web"},"web":{"image":"a"})");
  Edit([](model::DesiredState& desired) { desired.stopped_services = {"web"}; });
  model::TaskId car;
  for (const auto& [id, task] : cluster_.view().tasks()) {
    if (task.allocation && task.allocation->service() == "car") car = id;
  }
  cluster_.Say(car, {.phase = model::Phase::kFailed, .health = model::Health::kFailing});
  EXPECT_THAT(AlertsWithin(100), IsEmpty());
}

TEST_F(ProblemsTest, AFoldedAlertDoesNotSplitWhenItsGroupShrinks) {
  const model::Volume volume{
      .host = "gone", .owner = {{model::AppId("shop"), "db"}, 1}, .generation = 1};
  for (const char* const name : {"shop_a", "shop_b", "shop_c", "shop_d"})
    cluster_.Put(model::VolumeKey(name), ToJson(volume));
  ASSERT_THAT(AlertsWithin(40), ElementsAre("+volume-unavailable/volumes on gone"));
  cluster_.Delete(model::VolumeKey("shop_d"));
  EXPECT_THAT(AlertsWithin(100), IsEmpty());
}

TEST_F(ProblemsTest, AHostProblemThatIsReportedLateGetsItsWholeGracePeriod) {
  cluster_.Pass(300'000);
  cluster_.ChangeHost("h2", [&](model::HostInfo& info) {
    info.conditions.disk = model::Condition{false, "full", cluster_.now() - 200'000};
  });
  EXPECT_THAT(AlertsWithin(59), IsEmpty());
  EXPECT_THAT(AlertsWithin(3), ElementsAre("+host-problem/host h2"));
}

TEST_F(ProblemsTest, AFailedReadIsAProblemAndEndsNoAlert) {
  open_["job-failed/job shop/a"] = {.subject = "job shop/a", .alert = "job-failed"};
  observed_.failed_reads = {"timeout"};
  EXPECT_THAT(AlertsWithin(100), ElementsAre("+unreadable/the cluster"));
}

TEST_F(ProblemsTest, AProxyThatFailsCausesAnAlertWithAdvice) {
  cluster_.Put(model::KeyFor<model::IngressReport>({.scope = "h2"}),
               model::EncodeText(model::IngressReport{.error = "no program"}));
  ASSERT_THAT(AlertsWithin(40), ElementsAre("+proxy-down/host h2"));
  EXPECT_THAT(open_.begin()->second.advice, HasSubstr("HAProxy"));
}

TEST_F(ProblemsTest, TheAlertOfADiskOutlastsTheLossOfItsHost) {
  SetDiskLow(true);
  EXPECT_THAT(AlertsWithin(40), ElementsAre("+disk-low/host h2"));
  cluster_.Lose("h2");
  EXPECT_THAT(AlertsWithin(100), ElementsAre("+host-lost/host h2"));
  cluster_.Return("h2");
  SetDiskLow(false);
  EXPECT_THAT(AlertsWithin(70), ElementsAre("-disk-low/host h2", "-host-lost/host h2"));
}

TEST_F(ProblemsTest, TheAlertOfAMemberEndsOnlyOnceItIsKnownToBeUp) {
  observed_.members.emplace().push_back({"m2", "connection refused"});
  EXPECT_THAT(AlertsWithin(40), ElementsAre("+member-down/member m2"));
  observed_.members.reset();
  EXPECT_THAT(AlertsWithin(100), IsEmpty());
  observed_.members.emplace().push_back({"m2"});
  EXPECT_THAT(AlertsWithin(70), ElementsAre("-member-down/member m2"));
}

TEST_F(ProblemsTest, AlertsOfAReleasedVersionAreNeitherRepeatedNorEnded) {
  open_["host-lost/host h2"] = {.subject = "host h2", .alert = "host-lost", .occurrence = "0"};
  open_["failover-blocked/shop/db"] = {.subject = "shop/db", .alert = "failover-blocked"};
  cluster_.Lose("h2");
  observed_.blocked_failovers[{model::AppId("shop"), "db"}] = "no memory";
  cluster_.Pass(7'200'000);
  EXPECT_THAT(AlertsWithin(100), IsEmpty());
}

TEST_F(ProblemsTest, AdviceKeepsADamagedVolumeRecordAndQuotesItsKey) {
  cluster_.PutUnreadable(model::VolumeKey("a b;c"), "{");
  EXPECT_THAT(status::ProblemsOf(cluster_.view(), 0).at(0).advice,
              HasSubstr("do not delete it. `kvctl get '" + model::VolumeKey("a b;c") + "' --rev"));
}

TEST_F(ProblemsTest, AStartThatFailsBesideALostHostDoesNotBlameTheRelease) {
  Up(Service("api", "", On("h1")) + "," + Service("db", "", On("h2")));
  Lose("h2");
  Report({.health = model::Health::kFailing});
  cluster_.fails["api"] = 1;  // Its successor in the new attempt fails, too.
  Edit([](model::DesiredState&) {});
  ASSERT_TRUE(cluster_.StatusOf("shop").is_degraded());
  EXPECT_THAT(Ids(), ElementsAre("host-lost/host h2", "service-failing/service shop/api",
                                 "service-unplaced/service shop/db"));
}

TEST_F(ProblemsTest, AFailedFirstReleaseIsOneEventForEachAttempt) {
  const std::string key = RolloutStatusKey(model::AppId("shop"));
  const auto fail = [&](int64_t attempt, const std::string& message) {
    cluster_.Put(key, ToJson(model::RolloutStatus{.step = model::RolloutStatus::Step::kFailed,
                                                  .release = 1,
                                                  .attempt = attempt,
                                                  .message = message}));
    return EventOf(cluster_.view(), model::ParseKey(key).value()).value();
  };
  const model::Event first = fail(0, "exited 4 times");
  EXPECT_TRUE(Repeats(first, fail(0, "exited with code 3, restarting")));
  EXPECT_FALSE(Repeats(first, fail(1, "exited 4 times")));
}

TEST_F(ProblemsTest, ADrainedHostAlertsForItsDiskAndProxyButNotForItsShutdown) {
  cluster_.Settings("h2", {.availability = model::Availability::kDrained});
  SetDiskLow(true);
  cluster_.Put(model::KeyFor<model::IngressReport>({.scope = "h2"}),
               model::EncodeText(model::IngressReport{.error = "no program"}));
  EXPECT_THAT(AlertsWithin(40), ElementsAre("+disk-low/host h2", "+proxy-down/host h2"));
  cluster_.Lose("h2");
  EXPECT_THAT(AlertsWithin(100), IsEmpty());
}

class RestoreProblemsTest : public ProblemsTest {
 protected:
  RestoreProblemsTest() {
    const model::Volume volume{
        .host = "h2", .owner = {{model::AppId("shop"), "db"}, 1}, .generation = 1};
    cluster_.Put(model::VolumeKey("shop_rows"), ToJson(volume));
    cluster_.Lose("h2");
    cluster_.Lose("h3");
  }

  Texts AdviceOn(const std::string& host) const {
    Texts advice;
    for (const status::Problem& one : status::ProblemsOf(cluster_.view(), cluster_.now())) {
      if (one.host == host) advice.push_back(one.advice);
    }
    return advice;
  }
};

TEST_F(RestoreProblemsTest, OnlyALostHostThatIsNotFencedIsToBeStarted) {
  cluster_.Put(std::string(model::kFencedKeys) + "h2", "");
  EXPECT_THAT(AdviceOn("h2"), ElementsAre(HasSubstr("Leave the machine off"),
                                          HasSubstr("admit it with `kvctl node add`")));
  EXPECT_THAT(AdviceOn("h3"), ElementsAre(HasSubstr("Start the machine")));
}

TEST_F(RestoreProblemsTest, AllLostHostsStayOffUntilTheRestoreIsFinished) {
  cluster_.Put(model::RestoringKey("h1"), "");
  const auto stays_off = HasSubstr("Leave lost machines off");
  EXPECT_THAT(AdviceOn("h2"), ElementsAre(stays_off, stays_off));
  EXPECT_THAT(AlertsWithin(62), Contains("+member-problem/the store"));
  cluster_.Delete(model::RestoringKey("h1"));
  EXPECT_THAT(AdviceOn("h1"), IsEmpty());
}

TEST(UnlistedProblemsTest, AMemberNeedsAMachineUnlessTheClusterWasSetUpByHand) {
  const std::vector<std::string> members = {"https://a", "https://b"};
  const status::Problems problems = status::UnlistedMembersOf(members, {"https://a"});
  ASSERT_EQ(problems.size(), 1U);
  EXPECT_EQ(problems[0].id(), "member-problem/member at https://b");
  EXPECT_TRUE(status::UnlistedMembersOf(members, {}).empty());
}

class RouteProblemsTest : public ProblemsTest {
 protected:
  static constexpr char kRouted[] =
      R"("web":{"image":"a","routes":[{"host":"a.test","port":81,"protocol":"http"}],
      "ports":[{"target":80,"published":8080,"protocol":"tcp"}]})";

  void ApplyRoute(const std::set<std::string>& refused = {}) {
    const model::Route route = model::RouteStatesOf(cluster_.view(), std::nullopt, 0).at(0).route;
    cluster_.Put(model::KeyFor<model::Route>({route.spec.name()}), model::EncodeText(route));
    for (const char* const host : {"h1", "h2", "h3"}) {
      cluster_.Put(
          model::KeyFor<model::IngressReport>({.scope = host}),
          model::EncodeText(model::IngressReport{.revision = 1'000'000, .refused = refused}));
    }
  }
  status::Problem OfKind(status::Kind kind) const {
    status::Problems all = status::ProblemsOf(cluster_.view(), cluster_.now(), observed_);
    std::erase_if(all, [kind](const status::Problem& one) { return one.kind != kind; });
    return all.at(0);
  }
};

TEST_F(RouteProblemsTest, APortThatStaysClosedIsAFailureWithAnAlertAfterTwoMinutes) {
  Up(kRouted);
  Report({.phase = model::Phase::kRunning,
          .running = true,
          .health = model::Health::kReady,
          .since = cluster_.now()});
  ApplyRoute({"a.test"});
  EXPECT_THAT(AlertsWithin(119), IsEmpty());
  EXPECT_EQ(OfKind(status::Kind::kRouteBroken).severity, status::Severity::kWarning);
  EXPECT_THAT(AlertsWithin(3), ElementsAre("+route-broken/route http://a.test"));
  EXPECT_EQ(OfKind(status::Kind::kRouteBroken).severity, status::Severity::kFailure);
}

TEST_F(RouteProblemsTest, OnlyTheFirstStartOfAServiceKeepsItsRoutePending) {
  cluster_.Up("shop", std::string("{") + kRouted + "}");
  cluster_.Step();
  ApplyRoute();
  EXPECT_EQ(OfKind(status::Kind::kRouteBroken).severity, status::Severity::kWarning);
  cluster_.Settle();
  Report({.phase = model::Phase::kStarting});
  EXPECT_EQ(OfKind(status::Kind::kRouteBroken).severity, status::Severity::kFailure);
}

TEST_F(RouteProblemsTest, AFaultOfAnotherHostDoesNotHideAReadyContainer) {
  Up(kRouted);
  ApplyRoute();
  cluster_.ChangeHost("h3", [](model::HostInfo& info) {
    info.conditions.failed_ports = {{.port = 8080, .protocol = "tcp", .error = "held"}};
  });
  EXPECT_THAT(OfKind(status::Kind::kRouteBroken).cause, HasSubstr("web is ready on"));
  EXPECT_EQ(OfKind(status::Kind::kRouteBroken).severity, status::Severity::kWarning);
}

TEST_F(RouteProblemsTest, NoFirewallIsBlamedForAHostWhoseMemberIsDown) {
  cluster_.ChangeHost("h1", [&](model::HostInfo& info) {
    info.conditions.peers["h3"] = model::Condition{false, "check firewalls", cluster_.now()};
  });
  EXPECT_EQ(OfKind(status::Kind::kHostProblem).severity, status::Severity::kFailure);
  observed_.members.emplace().push_back({"h3", "timeout"});
  EXPECT_EQ(OfKind(status::Kind::kHostProblem).severity, status::Severity::kWarning);
  EXPECT_THAT(OfKind(status::Kind::kHostProblem).cause, HasSubstr("h3, which may be down"));
}

class MemberProblemsTest : public ProblemsTest {
 protected:
  void Observe(const absl::StatusOr<client::MemberStatus>& response,
               const std::string& metrics = "", absl::Duration clock_ahead = {}) {
    events::StoreProbe probe;
    probe.members.push_back(
        {{.name = "m1"}, response, {status::Metrics::Parse(metrics), clock_ahead}});
    probe.members.push_back({{.name = "m2"}, client::MemberStatus()});
    observed_ = ObservationsOf(probe, "h1", observed_, cluster_.now());
  }
};

TEST_F(MemberProblemsTest, AQuotaAndACertificateAlertBeforeTheyRunOut) {
  Observe(client::MemberStatus{.db_size = 900, .db_size_quota = 1000},
          R"(keelson_certificate_ends_in_seconds{port="peer"} 200000)");
  EXPECT_THAT(AlertsWithin(62), ElementsAre("+member-problem/peer certificate of member m1",
                                            "+member-problem/quota of member m1"));
  Observe(absl::UnavailableError("refused"));
  EXPECT_THAT(AlertsWithin(100), ElementsAre("+member-down/member m1"));
  Observe(client::MemberStatus());  // Without its metrics, the certificate is still unknown.
  EXPECT_EQ(AlertsWithin(62).size(), 2U);
  Observe(client::MemberStatus(), "keelson_recent_log_sync_seconds 0.001");
  EXPECT_THAT(AlertsWithin(62), ElementsAre("-member-problem/peer certificate of member m1"));
  EXPECT_THAT(open_, IsEmpty());
}

TEST_F(MemberProblemsTest, LagAlertsAfterAMinuteAndSlowSyncsOrAWrongClockAfterFifteen) {
  Observe(client::MemberStatus{.raft_applied_index = 10'000},
          "keelson_recent_log_sync_seconds 0.128", absl::Seconds(90));
  EXPECT_THAT(AlertsWithin(62), ElementsAre("+member-slow/lag of member m2"));
  EXPECT_THAT(AlertsWithin(830), IsEmpty());
  ASSERT_THAT(AlertsWithin(12),
              ElementsAre("+member-problem/clock of member m1", "+member-slow/disk of member m1"));
  EXPECT_EQ(open_.begin()->second.why, "its clock is 1m30s ahead of h1's");
}

TEST_F(MemberProblemsTest, SlightlySlowSyncsAreListedWithoutAnAlert) {
  Observe(client::MemberStatus(), "keelson_recent_log_sync_seconds 0.032");
  EXPECT_THAT(Ids(), ElementsAre("member-slow/disk of member m1"));
  EXPECT_THAT(AlertsWithin(1000), IsEmpty());
}

}  // namespace
}  // namespace keelson::testing
