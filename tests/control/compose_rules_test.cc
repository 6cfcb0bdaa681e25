// What `kvctl compose` does as Docker Compose does: containers that have not started, jobs that
// remove themselves, mounted images, and the rules for the services that a command creates.
#include "cluster/control/apps/jobs.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/offline_checks.h"
#include "cluster/control/waits/container_waits.h"
#include "cluster/model/spec_hash.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class ComposeRulesTest : public ControlTest {
 protected:
  static compose::Package Chain(const std::string& db) {
    return Shop(
        absl::StrCat(R"("db":{"image":")", db, R"("},"web":{"image":"good:2",)",
                     R"("depends_on":{"db":{"condition":"service_completed_successfully"}}})"));
  }
  // Returns the containers of all engines as "NAME STATE", sorted.
  std::vector<std::string> States() const {
    std::vector<std::string> states;
    for (const auto& host : hosts_) {
      for (const auto& [id, one] : host->engine().containers())
        states.push_back(absl::StrCat(one.name, " ", one.status));
    }
    std::sort(states.begin(), states.end());
    return states;
  }
  JsonValue BodyOf(const std::string& name) const {
    for (const auto& host : hosts_) {
      if (const auto* const found = host->engine().Find(name)) return found->body;
    }
    return {};
  }
  void End(const std::string& name, int64_t code) {
    for (const auto& host : hosts_) {
      if (const auto* const found = host->engine().Find(name)) host->End(found->id, code);
    }
  }
  std::string LabelOf(const std::string& name, const std::string& label) const {
    return BodyOf(name).Find("Labels")->TextOf("com.docker.compose." + label);
  }
  ServiceNames Create(compose::Package package) {
    const ServiceNames all = NamesOfServices(package.application);
    const Rollout rollout =
        Value(Deploy(context_, {.package = std::move(package), .start = false, .create = true}));
    return Value(WaitUntilCreated(context_, rollout, all));
  }
  std::string RefusalOf(DeployRequest request) {
    return std::string(Await(Deploy(context_, std::move(request))).status().message());
  }
  ServiceId StartWebJob() {
    const StartedJob job = Value(StartJob(context_, {.service = {shop_, "web"}}));
    Value(WaitForJobStart(context_, job));
    return job.id;
  }
};

TEST_F(ComposeRulesTest, ConfigAcceptsAHealthCheckThatADeployedServiceMayKeep) {
  const compose::Package package = Shop(
      R"("web":{"image":"good:1","healthcheck":{"test":["CMD","true"],"start_interval":1000000000}})");
  EXPECT_EQ(CheckWithoutCluster(package.application), absl::OkStatus());
}

TEST_F(ComposeRulesTest, CreatedContainersAreTheOnesThatStartInOrder) {
  EXPECT_THAT(Create(Chain("good:1")), IsEmpty());
  EXPECT_THAT(States(), ElementsAre("shop-db-1 created", "shop-web-1 created"));
  const std::string allocation = BodyOf("shop-web-1").Find("Labels")->TextOf("keelson.allocation");
  const Rollout rollout = Value(StartInOrder(context_, {shop_, {"db", "web"}}));
  Value(WaitForServices(context_, rollout, {{"db", model::Dependency::Condition::kHealthy}}));
  EXPECT_THAT(States(), ElementsAre("shop-db-1 running", "shop-web-1 created"));
  End("shop-db-1", 0);
  EXPECT_EQ(Finish(rollout), RolloutOutcome::kSucceeded);
  EXPECT_EQ(BodyOf("shop-web-1").Find("Labels")->TextOf("keelson.allocation"), allocation);
}

TEST_F(ComposeRulesTest, CreateReplacesAChangedContainerAndARemovalEndsTheRequest) {
  Up(Web("good:1"));
  EXPECT_THAT(Create(Web("good:2")), IsEmpty());
  EXPECT_THAT(States(), ElementsAre("shop-web-1 created"));
  Value(RemoveContainers(context_, {shop_, {"web"}}, VolumesToRemove::kNone));
  EXPECT_THAT(States(), IsEmpty());
}

TEST_F(ComposeRulesTest, CreateNamesTheServiceThatNeedsAnotherContainer) {
  EXPECT_THAT(
      Create(
          Shop(R"("db":{"image":"good:1"},"side":{"image":"good:1","network_mode":"service:db"})")),
      ElementsAre("side"));
}

TEST_F(ComposeRulesTest, TheDependentOfAFailedServiceIsCreatedButNotStarted) {
  const Rollout rollout = Value(Deploy(context_, {.package = Chain("good:1"), .roll_back = false}));
  RunUntil([this] { return !Running().empty(); });
  End("shop-db-1", 7);
  const auto waited =
      Await(WaitForServices(context_, rollout, {{"web", model::Dependency::Condition::kStarted}}));
  EXPECT_THAT(std::string(waited.status().message()),
              HasSubstr("dependency failed to start: container shop-db-1 exited (7)"));
  EXPECT_THAT(States(), ElementsAre("shop-db-1 exited", "shop-web-1 created"));
}

TEST_F(ComposeRulesTest, AWaitEndsOnlyWhenTheReplacedContainerIsGone) {
  Up(Web("good:1"));
  const Rollout rollout = Value(Deploy(context_, {.package = Web("good:2")}));
  Value(WaitForServices(context_, rollout, {{"web", model::Dependency::Condition::kStarted}}));
  Value(WaitForReplacedContainers(context_, shop_, {"web"}));
  EXPECT_THAT(States(), ElementsAre("shop-web-1 running"));
}

TEST_F(ComposeRulesTest, AJobThatIsToBeRemovedGoesOnlyAtItsExit) {
  Up(Web("good:1"));
  const ServiceId job = StartWebJob();
  Value(RemoveJobAtItsExit(context_, job));
  Value(context_.Sleep(absl::Seconds(5)));
  EXPECT_EQ(Running().size(), 2U);
  End("shop-" + job.name + "-1", 3);
  Value(WaitUntilRemoved(context_, shop_, {job.name}));
  EXPECT_EQ(Stored(model::JobKey(job)), "none");
}

TEST_F(ComposeRulesTest, AJobStandsInForItsServiceButNotForANumberedReplica) {
  Up(Web("good:1", 0));
  const ServiceId job = StartWebJob();
  EXPECT_EQ(Value(FindRunningContainer(context_, {shop_, "web"}, {})).allocation.service(),
            job.name);
  EXPECT_THAT(
      std::string(Await(FindRunningContainer(context_, {shop_, "web"}, 1)).status().message()),
      HasSubstr(R"(service "web" is not running container #1)"));
}

TEST_F(ComposeRulesTest, ContainersHaveTheLabelsOfDockerCompose) {
  const compose::Package package = Web("good:1");
  Up(package);
  const std::string job = "shop-" + StartWebJob().name + "-1";
  EXPECT_EQ(LabelOf("shop-web-1", "oneoff"), "False");
  EXPECT_EQ(LabelOf("shop-web-1", "config-hash"),
            ConfigHash(*package.application.services.at("web"), package.application));
  EXPECT_EQ(LabelOf(job, "oneoff"), "True");
  EXPECT_EQ(LabelOf(job, "service"), "web");
  EXPECT_EQ(LabelOf(job, "container-number"), "");
}

TEST_F(ComposeRulesTest, DockerComposeCannotTakeAContainerWithDataForItsOwn) {
  Up(Shop(R"("db":{"image":"good:1","volumes":[{"type":"volume","target":"/rows"}]})"));
  EXPECT_EQ(LabelOf("shop-db-1", "config-hash"), "");
}

TEST_F(ComposeRulesTest, OnlyServicesThatAreBothDeployedConflictOverAContainerName) {
  const auto twins = Shop(
      R"("a":{"image":"good:1","container_name":"x"},"b":{"image":"good:1","container_name":"x"})");
  EXPECT_THAT(RefusalOf({.package = twins}), HasSubstr(R"(container name "x" is already in use)"));
  EXPECT_EQ(Finish(Deploy(context_, {.package = twins, .services = {"b"}})),
            RolloutOutcome::kSucceeded);
  EXPECT_THAT(RefusalOf({.package = twins, .services = {"a"}}), HasSubstr("in use by services.b"));
}

TEST_F(ComposeRulesTest, AStartIntervalNeedsAStartPeriod) {
  EXPECT_THAT(
      RefusalOf({.package = Shop(
                     R"("a":{"image":"good:1","healthcheck":{"start_interval":1000000000}})")}),
      HasSubstr("requires healthcheck.start_period"));
}

TEST_F(ComposeRulesTest, AMountedImageIsPinnedAndItsChangeReplacesTheContainer) {
  const auto package =
      Shop(R"("web":{"image":"good:1","volumes":[{"type":"image","source":"good:2",)"
           R"("target":"/site","image":{"subpath":"www"}}]})");
  const auto pin = [this] {
    const auto& services = DesiredRelease(rules_.truth(), shop_)->application;
    return std::pair(services.services.at("web")->mounts.at(0).image.pinned.value_or(""),
                     ContainerHash(*services.services.at("web"), services));
  };
  Value(Deploy(context_, {.package = package, .start = false}));
  const auto first = pin();
  EXPECT_EQ(first.first, "good@sha256:2");
  agents_.registry["good:2"] = "good@sha256:1";
  Value(Deploy(context_, {.package = package,
                          .images = {.default_policy = {PullPolicy::Kind::kMissing}},
                          .start = false}));
  EXPECT_EQ(pin(), first);
  Value(Deploy(context_, {.package = package, .start = false}));
  EXPECT_NE(pin().second, first.second);
}

TEST_F(ComposeRulesTest, InterfaceNamesAndLinksOverTheBridgeWaitForTheNextChange) {
  const auto package = [](const std::string& named, const std::string& linked) {
    return Shop(absl::StrCat(R"("a":{"image":"good:1","networks":{"shop_default":{)", named,
                             R"(}}},"b":{"image":"good:1","network_mode":"bridge")", linked, "}"));
  };
  Up(package("", ""));
  const std::vector<JsonValue> before = {BodyOf("shop-a-1"), BodyOf("shop-b-1")};
  const auto corrected = package(R"("interface_name":"lan")", R"(,"networks":{"shop_link_b":{}})");
  Up(corrected);
  EXPECT_TRUE((before == std::vector{BodyOf("shop-a-1"), BodyOf("shop-b-1")}));
  Finish(Deploy(context_, {.package = corrected, .force_recreate = true}));
  EXPECT_THAT(ToJson(BodyOf("shop-a-1")), HasSubstr(R"(endpoint.ifname":"lan")"));
}

}  // namespace
}  // namespace keelson::control
