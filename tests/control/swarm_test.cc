// Swarm's meaning of a service, and the restarts that agents count.
#include "absl/strings/match.h"
#include "cluster/control/apps/jobs.h"
#include "cluster/control/deploy/plan.h"
#include "cluster/control/deploy/releases.h"
#include "cluster/model/keys.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class SwarmTest : public ControlTest {
 protected:
  static compose::Package Stack(const std::string& more = "", const std::string& image = "good:1") {
    return Shop(absl::StrCat(R"("web":{"image":")", image,
                             R"(","hostname":"node-{{ .Task.Slot }}")", more, "}"));
  }
  void UpWith(compose::Package package, bool follow) {
    const DeployRequest request{.package = std::move(package), .swarm = {.follow = follow}};
    ASSERT_EQ(Finish(Deploy(context_, request)), RolloutOutcome::kSucceeded);
  }
  std::vector<model::Allocation> Allocations() const {
    std::vector<model::Allocation> all;
    for (const auto& [id, task] : rules_.truth().tasks()) {
      if (task.allocation) all.push_back(*task.allocation);
    }
    return all;
  }
  std::vector<std::string> Hostnames() const {
    std::vector<std::string> names;
    for (const model::Allocation& one : Allocations()) names.push_back(one.spec->hostname);
    return names;
  }
  model::TaskStatus WebStatus() const {
    return rules_.truth().tasks().begin()->second.status.value_or(model::TaskStatus());
  }
  sim::SimHost& WebHost() { return *hosts_[HostOf("web") == "h1" ? 0 : 1]; }
  void Pass(int seconds) { Value(context_.Sleep(absl::Seconds(seconds))); }
  std::string Notices() const {
    std::string text;
    for (const KeyIgnored& one : Reported<KeyIgnored>()) text += one.service + ": " + one.reason;
    return text;
  }
};

TEST_F(SwarmTest, TemplatesAreExpandedForEachTask) {
  UpWith(Stack(R"(,"deploy":{"replicas":2},"environment":{)"
               R"("A":"{{.Service.Name}} on {{.Node.Hostname}}","B":"{{\"{{\"}}.x{{`}}`}}"})"),
         true);
  EXPECT_THAT(Hostnames(), UnorderedElementsAre("node-1", "node-2"));
  for (const model::Allocation& one : Allocations()) {
    EXPECT_EQ(one.spec->process.environment,
              (model::StringMap{{"A", "shop_web on " + one.host}, {"B", "{{.x}}"}}));
  }
}

TEST_F(SwarmTest, TheDefaultsAreThoseOfSwarm) {
  UpWith(Stack(R"(,"networks":{"shop_default":{}},"restart":"on-failure:3")"), true);
  const model::ServiceSpec spec = *Allocations().at(0).spec;
  const model::RestartPolicySpec policy = spec.deploy.restart_policy.value();
  EXPECT_EQ(policy.condition, model::RestartPolicySpec::Condition::kOnFailure);
  EXPECT_EQ(policy.max_attempts, 3);
  EXPECT_EQ(policy.delay, absl::Seconds(5));
  EXPECT_EQ(spec.deploy.update_config.order, model::UpdateSpec::Order::kStopFirst);
  EXPECT_EQ(spec.deploy.update_config.failure_action, model::UpdateSpec::FailureAction::kPause);
  EXPECT_EQ(spec.deploy.update_config.monitor, absl::Seconds(5));
  EXPECT_THAT(spec.networks.at("shop_default").aliases, ElementsAre("shop_web"));
}

TEST_F(SwarmTest, ATemplateThatCannotBeExpandedIsRefused) {
  for (const char* const more :
       {R"(,"environment":{"A":"{{.Task.Color}}"})", R"(,"environment":{"A":"{{.Task.Slot"})",
        R"(,"volumes":[{"type":"bind","source":"/srv/{{.Task.Slot}}","target":"/d"}])"}) {
    const auto rollout = Await(Deploy(context_, {.package = Stack(more), .swarm = {true}}));
    EXPECT_THAT(std::string(rollout.status().message()), HasSubstr("has a template")) << more;
  }
}

TEST_F(SwarmTest, TheMeaningOutlastsLaterChangesUntilAUserEndsIt) {
  UpWith(Stack(), true);
  const model::AllocationId first = Allocations().at(0).id;
  Up(Stack());
  EXPECT_EQ(Allocations().at(0).id, first);
  Up(Stack("", "good:2"));
  EXPECT_THAT(Hostnames(), ElementsAre("node-1"));
  Finish(Value(RollBack(context_, shop_, std::nullopt)).rollout);
  EXPECT_THAT(Hostnames(), ElementsAre("node-1"));
  UpWith(Stack(), false);
  Up(Stack());
  EXPECT_THAT(Hostnames(), ElementsAre("node-{{ .Task.Slot }}"));
}

TEST_F(SwarmTest, TheReleaseOfAClientThatDropsTheMeaningIsRefused) {
  UpWith(Stack(), true);
  const auto no_edit = [](model::DesiredState&, const StoredApplication&) {};
  EXPECT_NE(Finish(StoreRelease(context_, shop_, Stack().application, no_edit)),
            RolloutOutcome::kSucceeded);
  EXPECT_THAT(Hostnames(), ElementsAre("node-1"));
}

TEST_F(SwarmTest, AnOlderAgentPreventsTheMeaning) {
  model::ClusterView view;
  const std::string info = model::ToJson(model::HostInfo{.address = "10.0.0.9"});
  ASSERT_TRUE(view.Apply(model::InfoKey("h9"), &info, 1).ok());
  EXPECT_THAT(std::string(CheckSwarmSupport(view, Stack(R"(,"swarm":true)").application).message()),
              HasSubstr("h9 is too old"));
}

TEST_F(SwarmTest, APlanSuggestsTheFlagOnlyForAFileThatNeedsIt) {
  Value(PlanDeployment(context_, {.package = Web("good:1", 2), .swarm = {.suggest = true}}));
  EXPECT_EQ(Notices(), "");
  Value(PlanDeployment(context_, {.package = Stack(), .swarm = {.suggest = true}}));
  EXPECT_THAT(Notices(), HasSubstr("web has a template in hostname"));
  EXPECT_THAT(Notices(), HasSubstr("--swarm"));
}

TEST_F(SwarmTest, TheTestNoneIsNoHealthCheckThatARestartPolicyCouldIgnore) {
  for (const std::string kind : {"NONE", "CMD"}) {
    const std::string web = R"("web":{"image":"good:1","deploy":{"restart_policy":{"condition":)"
                            R"("any"}},"healthcheck":{"test":[")" +
                            kind + R"("]}})";
    Value(PlanDeployment(context_, {.package = Shop(web), .swarm = {.suggest = true}}));
    EXPECT_EQ(absl::StrContains(Notices(), "its health check"), kind == "CMD");
  }
}

TEST_F(SwarmTest, AContainerThatExitsGetsASuccessorByDefault) {
  UpWith(Stack(), true);
  const std::string first = WebStatus().container;
  WebHost().End(first, 0);
  RunUntil([&] { return WebStatus().ready() && WebStatus().container != first; });
  EXPECT_EQ(WebStatus().restarts, 1);
}

TEST_F(SwarmTest, AttemptsAreCountedAcrossRestartsOfTheAgent) {
  Up(Shop(R"("web":{"image":"good:1","deploy":{"restart_policy":{"max_attempts":2}}})"));
  WebHost().End(WebStatus().container, 1);
  Pass(40);
  WhenIdle(WebHost()).KillAgent();
  WebHost().End(WebStatus().container, 1);
  WebHost().StartAgent();
  Pass(40);
  ASSERT_TRUE(WebStatus().running);
  WebHost().End(WebStatus().container, 1);
  Pass(40);
  EXPECT_EQ(WebStatus().phase, model::Phase::kFailed);
  WhenIdle(WebHost()).KillAgent();
  WebHost().StartAgent();
  Pass(40);
  EXPECT_EQ(WebStatus().phase, model::Phase::kFailed);
}

}  // namespace
}  // namespace keelson::control
