// Alerts and heartbeats while the store fails. h1 is a manager, and h2 a plain host.
#include "cluster/control/alerts/events.h"
#include "cluster/control/alerts/webhooks.h"
#include "cluster/events/outage_reporter.h"
#include "cluster/events/recorder.h"
#include "cluster/events/webhooks.h"
#include "proto/etcd/rpc.pb.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class OutageTest : public ControlTest {
 protected:
  using Type = model::Webhook::Type;
  static constexpr char kUrl[] = "https://ops.example/hidden-path";

  OutageTest() {
    for (size_t i = 0; i < 3; ++i) {
      Member(i).next_options().quota_bytes = -1;  // The leader then clears no alarm by itself.
      Member(i).next_options().client_urls = {"http://" + Member(i).name() + ":1"};
      Member(i).Crash();
      StartMembers();
      Pass(5);
    }
    hosts_[1]->is_manager = false;
    for (const auto& host : hosts_) {
      host->extensions.emplace_back(
          [this, own = host.get()](const auto& parts) { return StartReporter(*own, parts); });
      host->extensions.emplace_back([this](const auto& parts) { return StartDuties(parts); });
      Restart(*host);
    }
    Value(SetWebhook(context_, "ops", kUrl));
    Pass(40);
  }
  // The agents use this object's members.
  void TearDown() override {
    StartMembers();
    Pass(20);
    for (const auto& weak : reporters_) {
      if (const auto reporter = weak.lock()) reporter->reset();
    }
    Await(RemoveWebhook(context_, "alive")).IgnoreError();
    Pass(3);
  }

  template <typename T>
  static Future<T> Yield(const client::EventLoop& loop, absl::StatusOr<T> result) {
    const client::Promise<T> promise(loop);
    promise.Set(std::move(result));
    return promise.GetFuture();
  }

  std::shared_ptr<void> StartReporter(const sim::SimHost& host,
                                      const sim::SimHost::AgentParts& parts) {
    const client::EventLoop loop(parts.parts.client);
    events::OutageReporter::Options options{host.name(), "/var/lib/kvagent", "/run",
                                            host.is_manager, parts.events.now};
    options.open = [loop](const model::Webhook&) {
      return Yield<std::string>(loop, std::string(kUrl));
    };
    options.send = [this, loop, name = host.name()](const events::Receiver& receiver,
                                                    const std::string& body) {
      EXPECT_EQ(receiver.url, kUrl);
      const JsonValue json = ParseJson(body).value();
      if (receiver_.ok())
        sent_.push_back(absl::StrCat(name, " ", json.TextOf("alert"), " ", json.TextOf("status")));
      last_why_ = json.TextOf("why");
      return Yield<Done>(loop, receiver_);
    };
    EXPECT_EQ(parts.parts.disk.MakeDirectory("/run", {}), absl::OkStatus());
    auto reporter = std::make_shared<std::optional<events::OutageReporter>>();
    reporter->emplace(parts.parts, parts.host, options);
    loop.Post([own = &**reporter] { own->Start(); });
    reporters_.push_back(reporter);
    return reporter;
  }

  std::shared_ptr<void> StartDuties(const sim::SimHost::AgentParts& parts) {
    const auto post = [this, loop = client::EventLoop(parts.parts.client)](const auto&,
                                                                           const auto&) {
      ++heartbeats_;
      return Yield<Done>(loop, Done());
    };
    auto scope = std::make_shared<agent::Scope>();
    scope->Spawn(events::RunOutageRecorder(parts.host.leader_context()));
    scope->Spawn(events::RunWebhooks(parts.host.leader_context(), post));
    return scope;
  }

  sim::SimMember& Member(size_t index) { return *cluster_.members()[index]; }
  void StopMembers(size_t count) {
    for (size_t i = 0; i < count; ++i) Member(i).Crash();
  }
  void StartMembers() {
    for (const auto& member : cluster_.members())
      cluster_.StartLater(*member, std::chrono::seconds(0));
  }
  void Restart(sim::SimHost& host) {
    WhenIdle(host).KillAgent();
    host.StartAgent();
  }
  void ChangeSpaceAlarm(etcdserverpb::AlarmRequest::AlarmAction action) {
    etcdserverpb::AlarmRequest request;
    request.set_action(action);
    request.set_memberid(Member(0).id().value());
    request.set_alarm(etcdserverpb::NOSPACE);
    const auto call = Member(0).Call(
        "/etcdserverpb.Maintenance/Alarm", request.SerializeAsString(), [](const std::string&) {},
        [](const absl::Status& result) { EXPECT_EQ(result, absl::OkStatus()); });
    Pass(2);
  }
  void Pass(int seconds) { Value(context_.Sleep(absl::Seconds(seconds))); }

  absl::StatusOr<Done> receiver_ = Done();
  std::vector<std::string> sent_;
  std::string last_why_;
  int heartbeats_ = 0;
  std::vector<std::weak_ptr<std::optional<events::OutageReporter>>> reporters_;
};

TEST(StoreProbeTest, OneFullDiskIsAFaultOfItsMemberWhileWritesSucceed) {
  events::StoreProbe probe;
  probe.members.push_back(
      {{.id = 7, .name = "m1"},
       client::MemberStatus{.leader = 8, .errors = {"memberID:7 alarm:NOSPACE "}}});
  const status::Observations observed = events::ObservationsOf(probe, "h1", {}, 0);
  EXPECT_EQ(observed.store_full, std::nullopt);
  EXPECT_EQ(observed.members.value().at(0).error, "its disk is full (alarm NOSPACE)");
}

TEST(StoreProbeTest, DamageThatNamesNoMemberIsAFaultOfEach) {
  events::StoreProbe probe;
  probe.members.push_back(
      {{.id = 7, .name = "m1"},
       client::MemberStatus{.leader = 8, .errors = {"memberID:0 alarm:CORRUPT "}}});
  EXPECT_NE(events::ObservationsOf(probe, "h1", {}, 0).members.value().at(0).error, std::nullopt);
}

TEST(StoreProbeTest, TheSurvivorOfALostQuorumIsNotDown) {
  events::StoreProbe probe;
  probe.read = absl::UnavailableError("no leader");
  probe.members.push_back(
      {{.id = 7, .name = "m1"}, client::MemberStatus{.errors = {"etcdserver: no leader"}}});
  EXPECT_EQ(events::ObservationsOf(probe, "h1", {}, 0).members.value().at(0).error, std::nullopt);
}

TEST_F(OutageTest, ALostQuorumIsReportedOnceAndBecomesAnEvent) {
  StopMembers(2);
  Pass(90);
  EXPECT_THAT(last_why_, HasSubstr("h1 reaches 1 of 3 members"));
  Restart(*hosts_[0]);
  Pass(90);
  StartMembers();
  Pass(70);
  EXPECT_THAT(sent_, ElementsAre("h1 no-quorum firing", "h1 no-quorum resolved"));
  EXPECT_EQ(std::ranges::count(Value(ReadEvents(context_, std::nullopt, 0, 2 * context_.now())),
                               "no-quorum", &model::StoredEvent::alert),
            2);
}

TEST_F(OutageTest, ARestartedPlainHostReportsTheLossOfAllMembers) {
  StopMembers(3);
  Restart(*hosts_[1]);
  Pass(90);
  EXPECT_THAT(sent_, UnorderedElementsAre("h1 no-quorum firing", "h2 no-quorum firing"));
  for (const auto& [path, content] : hosts_[1]->disk().FilesEndingIn(""))
    EXPECT_EQ(content.find("hidden-path") != std::string::npos, path == "/run/webhooks.json")
        << path;
}

TEST_F(OutageTest, AlertsWaitInOrderForTheirReceiver) {
  receiver_ = absl::UnavailableError("down");
  StopMembers(2);
  Pass(90);
  StartMembers();
  Pass(60);
  receiver_ = Done();
  Pass(60);
  EXPECT_THAT(sent_, ElementsAre("h1 no-quorum firing", "h1 no-quorum resolved"));
}

TEST_F(OutageTest, ARollingUpgradeCausesNoAlert) {
  for (size_t i = 0; i < 3; ++i) {
    Member(i).Crash();
    Pass(20);
    StartMembers();
    Pass(5);
  }
  for (const auto& host : hosts_) Restart(*host);
  Pass(70);
  EXPECT_THAT(sent_, IsEmpty());
}

TEST_F(OutageTest, ADeadMemberIsObserved) {
  StopMembers(1);
  Pass(30);
  const status::Observations observed = hosts_[0]->agent()->observations();
  ASSERT_TRUE(observed.members.has_value());
  EXPECT_EQ(observed.no_quorum, std::nullopt);
  for (const auto& member : *observed.members)
    EXPECT_EQ(member.error.has_value(), member.name == "m1") << member.name;
}

TEST_F(OutageTest, AHostThatIsCutOffSaysThatItMayBe) {
  hosts_[1]->Cut();
  Pass(100);
  EXPECT_THAT(sent_, ElementsAre("h2 no-quorum firing"));
  EXPECT_THAT(last_why_, HasSubstr("or h2 is cut off"));
  hosts_[1]->Restore();
}

TEST_F(OutageTest, APlainHostReportsThatNoSchedulerRuns) {
  WhenIdle(*hosts_[0]).KillAgent();
  Pass(90);
  hosts_[0]->StartAgent();
  Pass(50);
  EXPECT_THAT(sent_, ElementsAre("h2 no-scheduler firing", "h2 no-scheduler resolved"));
}

TEST_F(OutageTest, TheReturnOfTheQuorumIsReportedAlthoughNoSchedulerRuns) {
  WhenIdle(*hosts_[0]).KillAgent();
  StopMembers(3);
  Pass(90);
  StartMembers();
  Pass(150);
  EXPECT_THAT(
      sent_, ElementsAre("h2 no-quorum firing", "h2 no-quorum resolved", "h2 no-scheduler firing"));
  hosts_[0]->StartAgent();
}

TEST_F(OutageTest, AFullStoreIsReportedAndStopsTheHeartbeat) {
  Value(SetWebhook(context_, "alive", kUrl, {.type = Type::kHeartbeat}));
  Pass(90);
  EXPECT_EQ(heartbeats_, 2);
  ChangeSpaceAlarm(etcdserverpb::AlarmRequest::ACTIVATE);
  Pass(120);
  EXPECT_EQ(heartbeats_, 2);
  ChangeSpaceAlarm(etcdserverpb::AlarmRequest::DEACTIVATE);
  Pass(45);
  EXPECT_EQ(heartbeats_, 3);
  EXPECT_THAT(sent_, ElementsAre("h1 store-full firing", "h1 store-full resolved"));
}

TEST_F(OutageTest, ARecognizedUrlIsAcceptedDuringAnUpgrade) {
  AddHost();
  EXPECT_EQ(Value(SetWebhook(context_, "phone", "https://ntfy.sh/a", {std::nullopt, false})),
            Type::kNtfy);
}

TEST_F(OutageTest, AChosenTypeStaysOnlyWithItsServer) {
  Value(SetWebhook(context_, "ops", kUrl, {.type = Type::kSlack}));
  EXPECT_EQ(Value(SetWebhook(context_, "ops", "https://ops.example/new")), Type::kSlack);
  EXPECT_EQ(Value(SetWebhook(context_, "ops", "https://other.example/new")), Type::kGeneric);
}

TEST_F(OutageTest, ANewTypeOfWebhookWaitsForTheEndOfAnUpgrade) {
  EXPECT_THAT(Await(SetWebhook(context_, "phone", kUrl, {Type::kNtfy, false})).status().ToString(),
              HasSubstr("--finalize"));
  AddHost();
  EXPECT_THAT(Await(SetWebhook(context_, "phone", kUrl, {Type::kNtfy, true})).status().ToString(),
              HasSubstr("h3 is too old"));
}

}  // namespace
}  // namespace keelson::control
