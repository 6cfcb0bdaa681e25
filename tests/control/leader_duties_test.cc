// Jobs, stored events and alerts on simulated hosts whose clocks differ by seconds.
#include "cluster/control/alerts/events.h"
#include "cluster/control/alerts/webhooks.h"
#include "cluster/control/apps/schedules.h"
#include "cluster/events/alerter.h"
#include "cluster/events/recorder.h"
#include "cluster/events/webhooks.h"
#include "cluster/jobs/leader.h"
#include "cluster/model/backup_policy.h"
#include "cluster/model/backup_target.h"
#include "cluster/model/codec.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class LeaderDutiesTest : public ControlTest {
 protected:
  using State = model::JobRun::State;
  using SharedRound = std::shared_ptr<std::optional<agent::Leadership>>;

  LeaderDutiesTest() {
    context_.now = [this] { return 1'800'000'000'000 + cluster_.world().now().nanos / 1'000'000; };
    Pass(2);  // An agent that is killed during its first read would leak that coroutine.
    for (const auto& host : hosts_) {
      host->extensions.emplace_back([this](const auto& agent) { return StartDuties(agent); });
      WhenIdle(*host).KillAgent();
      host->StartAgent();
    }
    Value(SetWebhook(context_, "ops", "https://ops.example/"));
  }
  // The agents use this object's members.
  void TearDown() override {
    Value(RemoveWebhook(context_, "ops"));
    Pass(3);
  }

  std::shared_ptr<void> StartDuties(const sim::SimHost::AgentParts& parts) {
    const agent::LeaderContext& context = parts.host.leader_context();
    const auto post = [this, loop = client::EventLoop(context.client)](const auto&,
                                                                       const std::string& body) {
      const JsonValue json = ParseJson(body).value();
      if (receiver_.ok()) posted_.push_back(json.TextOf("alert") + " " + json.TextOf("status"));
      const client::Promise<Done> result(loop);
      result.Set(receiver_);
      return result.GetFuture();
    };
    auto scope = std::make_shared<agent::Scope>();
    scope->Spawn(jobs::RunSchedules(context, jobs::SystemZone));
    scope->Spawn(events::RunRecorder(context));
    scope->Spawn(events::RunPruner(context));
    scope->Spawn(events::RunAlerter(context, parts.host.observations()));
    scope->Spawn(events::RunWebhooks(context, post));
    scope->Spawn(RunDuty(context, absl::Seconds(1), std::bind_front(NoteRound, shared_round_)));
    return scope;
  }

  static agent::Background NoteRound(const SharedRound& round, const agent::Leadership& leader) {
    round->emplace(leader);
    co_return;
  }

  void UpJob(const std::string& image, const std::string& cron, int timeout) {
    Up(Shop(absl::StrCat(R"("job":{"deploy":{"replicas":0},"image":")", image,
                         R"(","schedule":{"cron":")", cron, R"(","timeout":)", timeout,
                         "000000000}}")));
  }
  std::vector<model::JobRun> Runs() const {
    const auto* const status =
        rules_.truth().records().Find<model::ScheduleStatus>({"job", "shop"});
    return status != nullptr ? status->runs : std::vector<model::JobRun>();
  }
  void Pass(int seconds) { Value(context_.Sleep(absl::Seconds(seconds))); }
  sim::SimHost& Named(const std::string& name) { return WhenIdle(*hosts_[name == "h1" ? 0 : 1]); }
  sim::SimHost& Leader() {
    RunUntil([this] { return rules_.truth().scheduler().has_value(); });
    return Named(rules_.truth().scheduler().value_or(""));
  }
  int64_t CountEvents(const std::string& what) {
    return std::ranges::count(Value(ReadEvents(context_, shop_, 0, 2 * context_.now())), what,
                              &model::StoredEvent::what);
  }

  absl::StatusOr<Done> receiver_ = Done();
  std::vector<std::string> posted_;
  // The agents still run rounds in the destructor of the base class.
  SharedRound shared_round_ = std::make_shared<SharedRound::element_type>();
  std::optional<agent::Leadership>& last_round_ = *shared_round_;
};

TEST_F(LeaderDutiesTest, EachDueTimeGetsOneRunAndOneEventWhileLeadersAreKilled) {
  UpJob("broken:1", "* * * * *", 50);
  while (Runs().size() < 5 && !HasFailure()) {
    sim::SimHost& leader = Leader();
    leader.KillAgent();
    leader.StartAgent();
    Pass(13);
  }
  Pass(25);
  std::string names;
  for (const model::JobRun& run : Runs()) names += run.name.substr(run.name.size() - 7);
  EXPECT_EQ(names, "-080100-080200-080300-080400-080500");
  EXPECT_EQ(CountEvents("is gone"), 5);
  EXPECT_THAT(posted_, ElementsAre("job-failed firing"));
}

TEST_F(LeaderDutiesTest, ADeposedLeaderWritesNothing) {
  const auto writes = [this](const agent::Leadership& leader) {
    return Value(leader.Commit(client::Txn().Then(client::Op::Put("/probe", "x")))).succeeded;
  };
  RunUntil([this] { return last_round_.has_value(); });
  const agent::Leadership first = last_round_.value();
  EXPECT_TRUE(writes(first));

  Value(client_.kv().DeleteAsync(client::KeyRange::Key(cluster_keys::kScheduler)));
  EXPECT_FALSE(writes(first));
}

TEST_F(LeaderDutiesTest, ALongRunOverlapsNoOtherAndEndsAtItsTimeout) {
  UpJob("good:1", "@every 10s", 35);
  RunUntil([this] { return Runs().size() == 3 || Running().size() > 1; });
  ASSERT_EQ(Runs().size(), 3U);
  EXPECT_EQ(Runs()[0].state, State::kTimedOut);
  EXPECT_EQ(Runs()[0].skipped, 3);
}

TEST_F(LeaderDutiesTest, ARunOnALostHostIsUnknownAndIsNotRepeated) {
  UpJob("good:1", "@yearly", 3600);
  const std::string name = Value(StartRun(context_, {shop_, "job"}));
  RunUntil([this] { return !Runs().empty() && Runs()[0].state == State::kRunning; });
  sim::SimHost& host = Named(Runs()[0].host);
  host.Cut();
  EXPECT_EQ(Value(WaitForRun(context_, {shop_, "job"}, name)).state, State::kUnknown);
  host.Restore();
  Pass(90);
  EXPECT_THAT(Running(), IsEmpty());
  EXPECT_THAT(posted_, ElementsAre("host-lost firing", "job-failed firing", "host-lost resolved"));
}

TEST_F(LeaderDutiesTest, TheAlertOfAFailedReleaseWaitsForItsReceiver) {
  receiver_ = absl::UnavailableError("down");
  Up(Web("good:1"));
  EXPECT_EQ(Finish(Deploy(context_, {.package = Web("broken:1")})), RolloutOutcome::kRolledBack);
  Pass(20);
  receiver_ = Done();
  Pass(60);
  EXPECT_THAT(posted_, ElementsAre("release-failed firing"));
}

TEST_F(LeaderDutiesTest, ACrashLoopOfAGoodReleaseIsOneAlert) {
  Up(Web("good:1"));
  sim::SimHost& host = Named(HostOf("web"));
  for (int second = 0; second < 30; ++second) {
    host.End(host.engine().containers().begin()->first, 1);
    Pass(1);
  }
  EXPECT_THAT(posted_, ElementsAre("service-failing firing"));
}

TEST_F(LeaderDutiesTest, AFailedBackupAndAnExpiringCertificateAreAlerts) {
  Up(Web("good:1"));
  const auto put = [this]<typename Record>(const model::RecordName& name, const Record& record) {
    Value(client_.kv().PutAsync(model::KeyFor<Record>(name), model::EncodeText(record)));
  };
  put({}, model::BackupSetting{.target = "t"});
  put({"t"}, model::StoreBackupStatus{.attempted = 1, .error = "the target is full"});
  put({"a.example"}, model::Route{shop_, "web", {"a.example", "", 80}});
  put({"a.example"}, model::Certificate{.for_hosts = model::SealedValue(),
                                        .expires = context_.now() + 86'400'000});
  Pass(10);
  EXPECT_THAT(posted_, ElementsAre("backup-failed firing", "certificate firing"));
}

TEST_F(LeaderDutiesTest, EventsAreKeptForAWeek) {
  for (const int64_t days : {6, 8}) {
    const model::StoredEvent event{.time = context_.now() - days * 86'400'000,
                                   .what = absl::StrCat(days, " days")};
    Value(client_.kv().PutAsync(model::EventsPrefix(shop_) + model::EventStamp(event.time),
                                model::EncodeText(event)));
  }
  for (int minute = 0; minute < 11; ++minute) Pass(60);
  EXPECT_EQ(CountEvents("6 days"), 1);
  EXPECT_EQ(CountEvents("8 days"), 0);
}

}  // namespace
}  // namespace keelson::control
