// Operations on hosts, and the use cases that only read.
#include "cluster/control/hosts/hosts.h"

#include "cluster/control/alerts/events.h"
#include "cluster/control/apps/explain.h"
#include "cluster/control/apps/jobs.h"
#include "cluster/control/apps/listing.h"
#include "cluster/control/containers/logs.h"
#include "cluster/control/hosts/drain.h"
#include "cluster/control/hosts/rebalance.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

using HostsTest = ControlTest;
using ObserveTest = ControlTest;

TEST_F(HostsTest, ConcurrentChangesOfAHostsSettingsAreAllKept) {
  Value(LabelHost(context_, "h1", {{"old", "1"}}));
  auto label = LabelHost(context_, "h1", {{"disk", "ssd"}, {"old"}});
  auto taint = TaintHost(context_, "h1", {{"gpu", ""}});
  Value(std::move(label));
  Value(std::move(taint));
  EXPECT_EQ(Stored("/keelson/settings/h1"),
            R"({"labels":{"disk":"ssd"},"taints":[{"key":"gpu"}]})");
}

TEST_F(HostsTest, AnUnknownHostGetsNoSettings) {
  EXPECT_TRUE(absl::IsNotFound(Await(CordonHost(context_, "h9")).status()));
  EXPECT_EQ(Stored("/keelson/settings/h9"), "none");
}

TEST_F(HostsTest, ADrainMovesAllTasksToTheOtherHost) {
  Up(Web("good:1", 2));
  EXPECT_EQ(Value(DrainHost(context_, "h1", Force::kNo)), DrainStart::kStarted);
  EXPECT_EQ(Value(WaitForDrain(context_, "h1")), DrainResult::kEmpty);
  EXPECT_EQ(Value(InspectHost(context_, "h2")).containers, 2);
}

TEST_F(HostsTest, ACordonDoesNotEndADrainButAnUncordonDoes) {
  const auto availability = [this] {
    return Value(InspectHost(context_, "h1")).host.settings.availability;
  };
  Value(DrainHost(context_, "h1", Force::kNo));
  Value(CordonHost(context_, "h1"));
  EXPECT_EQ(availability(), model::Availability::kDrained);
  Value(UncordonHost(context_, "h1"));
  EXPECT_EQ(availability(), model::Availability::kActive);
}

TEST_F(HostsTest, TheLastHostIsDrainedOnlyByForceAndThenStalls) {
  Value(CordonHost(context_, "h2"));
  Up(Web("good:1"));
  EXPECT_EQ(Value(DrainHost(context_, "h1", Force::kNo)), DrainStart::kRefusedLastHost);
  EXPECT_EQ(Value(DrainHost(context_, "h1", Force::kYes)), DrainStart::kStarted);
  EXPECT_EQ(Value(WaitForDrain(context_, "h1")), DrainResult::kStalled);
  EXPECT_THAT(Reported<DrainProgress>().back().remaining, ElementsAre(ServiceId{shop_, "web"}));
}

TEST_F(HostsTest, AHostIsRemovedWithItsCertificateOnceItIsLost) {
  EXPECT_EQ(Value(RemoveHost(context_, "h2", Force::kNo)), HostRemoval::kRefusedLive);
  EXPECT_THAT(authority_.calls, IsEmpty());
  WhenIdle(*hosts_[1]).LosePower();
  RunUntil([this] { return !rules_.truth().IsLive("h2"); });
  EXPECT_EQ(Value(RemoveHost(context_, "h2", Force::kNo)), HostRemoval::kRemoved);
  EXPECT_THAT(authority_.calls, ElementsAre("revoke h2"));
  EXPECT_EQ(Value(ListHosts(context_)).hosts.size(), 1U);
  EXPECT_EQ(rules_.truth().subnets().size(), 1U);
}

TEST_F(HostsTest, AJobOfARemovedHostDoesNotRunASecondTime) {
  Value(CordonHost(context_, "h1"));
  Up(Web("good:1"));
  const StartedJob job = Value(StartJob(context_, {.service = {shop_, "web"}}));
  Value(WaitForJobStart(context_, job));
  Value(UncordonHost(context_, "h1"));
  WhenIdle(*hosts_[1]).LosePower();
  RunUntil([this] { return !rules_.truth().IsLive("h2"); });
  Value(RemoveHost(context_, "h2", Force::kNo));
  Value(context_.Sleep(absl::Minutes(1)));
  EXPECT_EQ(Value(InspectHost(context_, "h1")).containers, 1);
}

TEST_F(HostsTest, TheWaitForAJobEndsWithAnUnknownOutcomeIfTheEngineIsKilledInItsStart) {
  Value(CordonHost(context_, "h1"));
  Up(Web("good:1"));
  bool is_killed = false;
  hosts_[1]->KillEngineInNextStart([&is_killed] { is_killed = true; });
  const StartedJob job = Value(StartJob(context_, {.service = {shop_, "web"}}));
  auto started = WaitForJobStart(context_, job);
  RunUntil([&is_killed] { return is_killed; });
  hosts_[1]->StartEngine();
  const absl::Status status = Await(std::move(started)).status();
  EXPECT_EQ(client::OutcomeOf(status), client::Outcome::kUnknown) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("its outcome is unknown"));
}

TEST_F(HostsTest, TheWaitForAJobEndsIfTheJobIsRemoved) {
  Up(Web("good:1"));
  for (const char* host : {"h1", "h2"}) Value(CordonHost(context_, host));
  const StartedJob job = Value(StartJob(context_, {.service = {shop_, "web"}}));
  auto started = WaitForJobStart(context_, job);
  Value(context_.Sleep(absl::Seconds(5)));
  Value(RemoveJob(context_, job.id));
  EXPECT_TRUE(absl::IsAborted(Await(std::move(started)).status()));
}

TEST_F(HostsTest, ARebalanceMovesTasksToANewHost) {
  Up(Web("good:1", 6));
  AddHost();
  const RebalancePlan plan = Value(PlanRebalance(context_, 10));
  ASSERT_EQ(plan.moves.size(), 2U);
  EXPECT_EQ(Value(InspectHost(context_, "h3")).containers, 0);
  Value(StartRebalance(context_, plan));
  EXPECT_THAT(Value(WaitForRebalance(context_, plan)).abandoned, IsEmpty());
  EXPECT_EQ(Reported<TaskMoved>().size(), 2U);
  EXPECT_EQ(Value(InspectHost(context_, "h3")).containers, 2);
}

TEST_F(ObserveTest, TheListOfApplicationsCountsReadyTasks) {
  Up(Web("good:1", 2));
  const std::vector<ApplicationSummary> apps = Value(ListApplications(context_));
  ASSERT_EQ(apps.size(), 1U);
  EXPECT_EQ(apps[0].ready_tasks, 2U);
  EXPECT_TRUE(absl::IsNotFound(Await(ListTasks(context_, AppId("blog"))).status()));
}

TEST_F(ObserveTest, TheAgeOfATaskOutlastsARestartOfItsAgent) {
  Value(CordonHost(context_, "h1"));
  Up(Web("good:1"));
  const auto since = [this] { return Value(ListTasks(context_, shop_)).tasks.at(0).status->since; };
  const model::Millis before = since();
  WhenIdle(*hosts_[1]).KillAgent();
  hosts_[1]->StartAgent();
  Value(context_.Sleep(absl::Minutes(1)));
  EXPECT_EQ(since(), before);
}

TEST_F(ObserveTest, AnExplanationGivesTheObjectionToACordonedHost) {
  Value(CordonHost(context_, "h1"));
  Up(Web("good:1"));
  const Explanation explanation = Value(ExplainService(context_, {shop_, "web"}));
  EXPECT_EQ(explanation.placed.at(0).host, "h2");
  EXPECT_THAT(explanation.hosts.at(0).objection.value_or(""), HasSubstr("cordoned"));
  EXPECT_FALSE(explanation.hosts.at(1).objection.has_value());
}

TEST_F(ObserveTest, LogsAreMergedByTimeAndAnUnreachableHostIsListed) {
  AddHost();
  Up(Web("good:1", 3));
  agents_.logs = {{"h1", {{"1", "a"}, {"3", "c"}}}, {"h2", {{"2", "b"}}}};
  agents_.unreachable = {"h3"};
  const std::vector<TaskLocation> tasks = Value(FindLogSources(context_, shop_, {}));
  const MergedLogs logs = Value(ReadLogs(context_, tasks, {}));
  std::string text;
  for (const LogLine& line : logs.lines) text += line.entry.text;
  EXPECT_EQ(text, "abc");
  ASSERT_EQ(logs.missing.size(), 1U);
  EXPECT_EQ(tasks[logs.missing[0].task].host.name, "h3");
  EXPECT_FALSE(logs.IsComplete());
}

TEST_F(ObserveTest, AFollowedLogReportsAnInterruptionAndResumesAfterItsLastLine) {
  Up(Web("good:1"));
  const std::string host = HostOf("web");
  agents_.logs[host] = {{"1", "a"}};
  std::string text;
  auto follow = FollowLogs(
      context_, shop_, {}, {},
      [&](const TaskLocation&, const api::LogEntry& line) { text += line.text; },
      [&](const TaskLocation&, const absl::Status&) { text += "!"; });
  RunUntil([&text] { return !text.empty(); });
  agents_.unreachable = {host};
  cluster_.world().RunUntil(cluster_.world().now() + std::chrono::seconds(10));
  agents_.unreachable.clear();
  agents_.logs[host].push_back({"2", "b"});
  RunUntil([&text] { return text.ends_with("b"); });
  follow.Cancel();
  EXPECT_TRUE(absl::IsCancelled(Await(std::move(follow)).status()));
  EXPECT_EQ(text, "a!b");
}

TEST_F(ObserveTest, FollowedLogsIncludeContainersThatStartLater) {
  agents_.logs = {{"h1", {{"1", "a"}}}, {"h2", {{"1", "a"}}}};
  Up(Web("good:1"));
  std::vector<int64_t> slots;
  auto follow = FollowLogs(
      context_, shop_, {}, {},
      [&](const TaskLocation& task, const api::LogEntry&) { slots.push_back(task.slot.number); },
      [](const TaskLocation&, const absl::Status& cause) { ADD_FAILURE() << cause; });
  Finish(Scale(context_, shop_, {{"web", 2}}));
  RunUntil([&slots] { return slots.size() >= 2; });
  follow.Cancel();
  EXPECT_TRUE(absl::IsCancelled(Await(std::move(follow)).status()));
  EXPECT_THAT(slots, ElementsAre(1, 2));
}

TEST_F(ObserveTest, TheEventsOfAnApplicationExcludeThoseOfOneWithALongerName) {
  Up(Web("good:1"));
  EventStream stream(context_, shop_);
  auto next = stream.Next();
  compose::Package other = Web("good:1");
  other.application.name = AppId("shop-test");
  Up(other);
  EXPECT_FALSE(next.IsReady());
  Value(Scale(context_, shop_, {{"web", 2}}));
  const std::vector<model::Event> events = Value(std::move(next));
  EXPECT_EQ(std::get<model::RolloutEvent>(events.at(0)).app, shop_);
}

}  // namespace

}  // namespace keelson::control
