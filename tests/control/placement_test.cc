// The placement of jobs, and what a deployment says about its hosts.
#include "cluster/control/apps/jobs.h"
#include "cluster/control/deploy/plan.h"
#include "cluster/model/keys.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class PlacementAdviceTest : public ControlTest {
 protected:
  PlacementAdviceTest() {
    for (const auto& host : hosts_) host->DiskOf("/var/run")->AddDirectory("/var/run/docker.sock");
  }

  static std::string Pinned(const std::string& name, const std::string& host,
                            const std::string& more) {
    return absl::StrCat("\"", name, R"(":{"image":"good:1","deploy":{"placement":{"constraints":[)",
                        R"("node.hostname == )", host, R"("]}},)", more, "}");
  }
  std::string Advice() const {
    std::string text;
    for (const KeyIgnored& one : Reported<KeyIgnored>()) text += one.service + ": " + one.reason;
    return text;
  }
  static constexpr char kSocket[] =
      R"("volumes":[{"type":"bind","source":"/var/run/docker.sock","target":"/s"}])";
};

TEST_F(PlacementAdviceTest, AJobKeepsTheConstraintsHostnameAndLimitsOfItsService) {
  Up(Shop(R"("web":{"image":"good:1","hostname":"tool","deploy":{"placement":{"constraints":[)"
          R"("node.hostname == h2"]},"resources":{"limits":{"memory":8000000}}}})"));
  const StartedJob job = Value(StartJob(context_, {.service = {shop_, "web"}}));
  Value(WaitForJobStart(context_, job));
  EXPECT_EQ(HostOf(job.id.name), "h2");
  const model::ServiceSpec spec = *model::ReadJob(Stored(model::JobKey(job.id))).value().spec;
  EXPECT_EQ(spec.hostname, "tool");
  EXPECT_EQ(spec.deploy.resources.limits.memory, 8000000);
}

TEST_F(PlacementAdviceTest, ADeploymentNamesTheServiceThatAnotherApplicationsProxyCannotSee) {
  const std::string edge = R"("networks":{"edge":{}})";
  compose::Package front =
      Shop(Pinned("proxy", "h1", edge + "," + kSocket), R"(,"networks":{"edge":{}})");
  front.application.name = AppId("front");
  Up(front);
  Up(Shop(Pinned("web", "h2", edge), R"(,"networks":{"edge":{"external":true}})"));
  EXPECT_THAT(Advice(), HasSubstr("web: front/proxy reads the engine's socket on h1"));
}

TEST_F(PlacementAdviceTest, ADeploymentNamesTheServiceThatItsOwnProxyCannotSee) {
  Up(Shop(Pinned("proxy", "h1", kSocket) + "," + Pinned("web", "h2", R"("tty":false)")));
  EXPECT_THAT(Advice(), HasSubstr("on h1, and does not see web"));
}

TEST_F(PlacementAdviceTest, APlanNamesSharedDevicesAndMembersOnOneHost) {
  const std::string more = R"("gpus":[{"count":"1"}],"volumes":[{"type":"volume","target":"/d"}])";
  const std::string members =
      Pinned("a", "h1", more) + "," + Pinned("b", "h1", more) + "," + Pinned("c", "h2", more);
  Value(PlanDeployment(context_, {.package = Shop(members)}));
  EXPECT_THAT(Advice(), HasSubstr("shop/a/1, shop/b/1: they share the devices of h1"));
  EXPECT_THAT(Advice(), HasSubstr("a, b: if they are members of one database"));
}

TEST_F(PlacementAdviceTest, APlanDoesNotCountAServiceWithALoopbackPortAsSurviving) {
  compose::Package package = Shop(
      R"("web":{"image":"good:1","ports":[{"target":80,"host_ip":"127.0.0.1","published":81}]})");
  package.copies = 2;
  const Plan plan = Value(PlanDeployment(context_, {.package = package}));
  const std::string host = plan.steps.at(0).allocation.host;
  EXPECT_THAT(plan.survival.value().moved_ports.at(host),
              ElementsAre(::testing::Pair("web", host == "h1" ? "h2" : "h1")));
}

}  // namespace
}  // namespace keelson::control
