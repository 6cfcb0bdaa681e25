// Corrections that need a new container, and containers that are replaced without a change.
#include "cluster/control/deploy/pending_fixes.h"

#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/plan.h"
#include "cluster/model/spec_hash.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

using ::testing::Field;
using ::testing::Not;

class PendingFixesTest : public ControlTest {
 protected:
  // Stores the services as release 8a4b631 did.
  void UpAsReleased(const std::string& services) {
    const auto no_edit = [](model::DesiredState&, const StoredApplication&) {};
    ASSERT_EQ(Finish(StoreRelease(context_, shop_, Shop(services).application, no_edit)),
              RolloutOutcome::kSucceeded);
  }
  std::string TaskOf(const std::string& service) {
    const model::ClusterView view = Value(ReadCluster(context_));
    for (const auto& [id, task] : view.tasks()) {
      if (task.allocation && task.allocation->service() == service) return id.allocation.str();
    }
    return "none";
  }
  model::ServiceSpec StoredWeb() {
    return *Value(ReadApplication(context_, shop_))
                .DesiredRelease()
                ->application.services.at("web");
  }
};

constexpr char kWithOpenPort[] = R"("web":{"image":"good:1","ports":[{"target":80}]})";
constexpr char kReleasedWithOpenPort[] =
    R"("web":{"image":"good:1","ports":[{"target":80}],"pinned":"good@sha256:1"})";

TEST_F(PendingFixesTest, AnUnchangedServiceOfTheReleasedVersionKeepsItsContainerAndOpensNoPort) {
  UpAsReleased(kReleasedWithOpenPort);
  const std::string before = TaskOf("web");
  const Plan plan = Value(PlanDeployment(context_, {.package = Shop(kWithOpenPort)}));
  EXPECT_THAT(plan.pending, ElementsAre(Field(&PendingFix::fix, HasSubstr("port"))));
  Up(Shop(kWithOpenPort));
  EXPECT_EQ(TaskOf("web"), before);
  EXPECT_EQ(StoredWeb().ports[0].assigned, std::nullopt);
}

TEST_F(PendingFixesTest, Port53StaysClosedUntilTheServiceChanges) {
  const std::string ports = R"("ports":[{"target":53,"published":53}])";
  UpAsReleased(R"("web":{"image":"good:1",)" + ports + R"(,"pinned":"good@sha256:1"})");
  const std::string same = R"("web":{"image":"good:1",)" + ports + "}";
  const Plan plan = Value(PlanDeployment(context_, {.package = Shop(same)}));
  EXPECT_THAT(plan.pending, ElementsAre(Field(&PendingFix::fix, HasSubstr("port 53"))));
  Up(Shop(same));
  EXPECT_FALSE(StoredWeb().ports[0].beside_dns);
  Up(Shop(R"("web":{"image":"good:2",)" + ports + "}"));
  EXPECT_TRUE(StoredWeb().ports[0].beside_dns);
}

TEST_F(PendingFixesTest, AForcedRecreationAppliesTheFixesOnce) {
  UpAsReleased(kReleasedWithOpenPort);
  const std::string before = TaskOf("web");
  Finish(Deploy(context_, {.package = Shop(kWithOpenPort), .force_recreate = true}));
  const std::string after = TaskOf("web");
  EXPECT_NE(after, before);
  EXPECT_NE(StoredWeb().ports[0].assigned, std::nullopt);
  EXPECT_THAT(Value(PlanDeployment(context_, {.package = Shop(kWithOpenPort)})).pending, IsEmpty());
  Up(Shop(kWithOpenPort));
  EXPECT_EQ(TaskOf("web"), after);
}

TEST_F(PendingFixesTest, KeysThatTheReleasedVersionDroppedWaitForTheNextChange) {
  UpAsReleased(R"("web":{"annotations":{"a":"b"},"image":"good:1","pinned":"good@sha256:1"})");
  Up(Shop(R"("web":{"annotations":{"a":"b"},"gpus":[{"count":"all"}],"image":"good:1"})"));
  EXPECT_FALSE(StoredWeb().all_keys);
  EXPECT_THAT(StoredWeb().gpus, IsEmpty());
  Up(Shop(R"("web":{"annotations":{"a":"b"},"gpus":[{"count":"all"}],"image":"good:2"})"));
  EXPECT_TRUE(StoredWeb().all_keys);
  EXPECT_THAT(StoredWeb().gpus, Not(IsEmpty()));
}

TEST_F(PendingFixesTest, AddedGpusTakeEffectAtOnceIfTheArchitectureOfTheImageIsUnknown) {
  Up(Shop(R"("web":{"image":"good:1"})"));
  ASSERT_THAT(StoredWeb().image_platforms, IsEmpty());
  const std::string before = TaskOf("web");
  Up(Shop(R"("web":{"gpus":[{"count":"all"}],"image":"good:1"})"));
  EXPECT_THAT(StoredWeb().gpus, Not(IsEmpty()));
  EXPECT_NE(TaskOf("web"), before);
}

TEST_F(PendingFixesTest, AChangedRestartPolicyChangesTheHashThatOlderContainersHave) {
  UpAsReleased(R"("web":{"deploy":{"restart_policy":{"condition":"any"}},"image":"good:1",)"
               R"("pinned":"good@sha256:1"})");
  const std::string before = model::DocumentHash(StoredWeb(), {});
  Up(Shop(R"("web":{"deploy":{"restart_policy":{"condition":"none"}},"image":"good:1"})"));
  EXPECT_NE(model::DocumentHash(StoredWeb(), {}), before);
}

TEST_F(PendingFixesTest, APlanShowsTheReplacementsThatFollowADelay) {
  Up(Web("good:1", 2));
  const compose::Package next = Shop(
      R"("web":{"deploy":{"replicas":2,"update_config":{"delay":9000000000}},"image":"good:2"})");
  const auto replaced = Field(&PlanStep::action, PlanStep::Action::kReplace);
  EXPECT_THAT(Value(PlanDeployment(context_, {.package = next})).steps,
              ElementsAre(replaced, replaced));
}

TEST_F(PendingFixesTest, AnnotationsAreReportedAsIgnoredIfAnEngineIsTooOld) {
  Up(Shop(R"("web":{"annotations":{"a":"b"},"image":"good:1"})"));
  EXPECT_THAT(Reported<KeyIgnored>(),
              ElementsAre(Field(&KeyIgnored::reason, HasSubstr("Docker 24"))));
}

TEST_F(PendingFixesTest, ARestartPolicyOverridesRestart) {
  Up(Shop(R"("web":{"deploy":{"restart_policy":{"condition":"on-failure","max_attempts":2}},)"
          R"("image":"good:1","restart":"always"})"));
  EXPECT_EQ(RestartOf(StoredWeb()).ToString(), "on-failure:2");
}

TEST_F(PendingFixesTest, OnlyADependentWithRestartIsReplacedTogetherWithItsDependency) {
  const std::string others = R"("mail":{"depends_on":{"db":{}},"image":"good:1"},)"
                             R"("web":{"depends_on":{"db":{"restart":true}},"image":"good:1"})";
  Up(Shop(R"("db":{"image":"good:1"},)" + others));
  const std::string mail = TaskOf("mail");
  const std::string first = TaskOf("web");
  Up(Shop(R"("db":{"image":"good:2"},)" + others));
  const std::string second = TaskOf("web");
  EXPECT_NE(second, first);
  Finish(RestartServices(context_, shop_, {"db"}));
  EXPECT_NE(TaskOf("web"), second);
  EXPECT_EQ(TaskOf("mail"), mail);
}

TEST_F(PendingFixesTest, AVariableWithoutAValueIsRemovedOnlyWithTheNextChange) {
  Up(Shop(R"("web":{"image":"good:1"})"));
  const std::string before = TaskOf("web");
  const std::string same = R"("web":{"image":"good:1","unset_environment":["A"]})";
  const Plan plan = Value(PlanDeployment(context_, {.package = Shop(same)}));
  EXPECT_THAT(plan.pending, ElementsAre(Field(&PendingFix::fix, HasSubstr("without a value"))));
  Up(Shop(same));
  EXPECT_EQ(TaskOf("web"), before);
  Up(Shop(R"("web":{"image":"good:2","unset_environment":["A"]})"));
  EXPECT_THAT(StoredWeb().process.unset_environment, ElementsAre("A"));
}

TEST_F(PendingFixesTest, AnotherSeparatorOfNamesAloneReplacesNoContainer) {
  Up(Shop(R"("web":{"image":"good:1","underscore_names":true})"));
  const std::string before = TaskOf("web");
  Up(Shop(R"("web":{"image":"good:1"})"));
  EXPECT_EQ(TaskOf("web"), before);
  EXPECT_TRUE(StoredWeb().underscore_names);
}

TEST_F(PendingFixesTest, AKeyThatWasStoredAsATextTakesEffectOnlyWithTheNextChange) {
  UpAsReleased(
      R"("web":{"image":"good:1","ports":[{"target":80}],"x-proxy-protocol":"true","pinned":"good@sha256:1"})");
  Up(Shop(R"("web":{"image":"good:1","ports":[{"target":80}],"x-proxy-protocol":true})"));
  EXPECT_FALSE(StoredWeb().proxy_protocol);
  EXPECT_EQ(StoredWeb().ports[0].assigned, std::nullopt);
  Up(Shop(R"("web":{"image":"good:2","ports":[{"target":80}],"x-proxy-protocol":true})"));
  EXPECT_TRUE(StoredWeb().proxy_protocol);
}

}  // namespace
}  // namespace keelson::control
