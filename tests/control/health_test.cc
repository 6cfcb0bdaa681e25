// Whole agents whose engine, disk or network fails, and what users see of it.
#include "cluster/control/apps/listing.h"
#include "cluster/control/apps/removal.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/data/compose_data.h"
#include "cluster/control/hosts/drain.h"
#include "cluster/control/hosts/hosts.h"
#include "cluster/control/waits/service_wait.h"
#include "cluster/status/app_health.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class HealthTest : public ControlTest {
 protected:
  using LiveRestore = sim::SimHost::LiveRestore;
  using Kind = model::HostProblem::Kind;

  static compose::Package Exclusive() {
    return Shop(R"("web":{"image":"good:1","restart":"always","x-exclusive":true})");
  }
  // A UDP port is not probed, so the test opens no connection.
  static compose::Package Published(const std::string& address) {
    return Shop(R"("web":{"image":"good:1","networks":{"shop_default":{}},)"
                R"("ports":[{"target":80,"published":8080,"protocol":"udp","host_ip":")" +
                address + R"("}]})");
  }
  sim::SimHost& HostOfWeb() { return *hosts_[HostOf("web") == "h1" ? 0 : 1]; }
  status::ApplicationHealth Health() const { return status::HealthOf(rules_.truth(), shop_); }
  bool Reports(const sim::SimHost& host, Kind kind) const {
    const auto problems = model::ProblemsOf(rules_.truth(), host.name());
    return !problems.empty() && problems.front().kind == kind;
  }
  void Pass(std::chrono::seconds time) { cluster_.world().RunUntil(cluster_.world().now() + time); }
};

TEST_F(HealthTest, AnExclusiveContainerThatStopsWithItsEngineMovesToAnotherHost) {
  Up(Exclusive());
  sim::SimHost& first = HostOfWeb();
  first.StopEngine(LiveRestore::kNo);
  Pass(std::chrono::seconds(3));
  ASSERT_TRUE(Health().degraded());
  EXPECT_THAT(Value(ListApplications(context_)).at(0).problems.at(0).cause,
              HasSubstr("has no working container engine"));
  RunUntil([this] { return !Health().degraded(); });
  EXPECT_NE(HostOf("web"), first.name());
  first.StartEngine();
  RunUntil([&first] { return first.engine().size() == 0; });
}

TEST_F(HealthTest, AContainerThatOutlivesItsEngineStaysReadyAndInPlace) {
  Up(Exclusive());
  sim::SimHost& first = HostOfWeb();
  first.StopEngine(LiveRestore::kYes);
  Pass(std::chrono::seconds(60));
  EXPECT_TRUE(Reports(first, Kind::kEngine));
  EXPECT_FALSE(Health().degraded());
  EXPECT_EQ(HostOf("web"), first.name());
}

TEST_F(HealthTest, AHostThatBootsWithoutItsEngineWithdrawsItsOldStatuses) {
  Up(Web("good:1"));
  sim::SimHost& first = HostOfWeb();
  WhenIdle(first).LosePower();
  first.StopEngine(LiveRestore::kNo);
  first.Boot();
  Pass(std::chrono::seconds(5));
  EXPECT_TRUE(Reports(first, Kind::kEngine));
  EXPECT_TRUE(Health().degraded());
  RunUntil([&] { return rules_.truth().TasksOn(first.name()).empty(); });
  EXPECT_FALSE(Health().degraded());
}

TEST_F(HealthTest, AnApplicationCanBeRemovedWhileAnEngineIsDown) {
  Up(Web("good:1", 2));
  hosts_[1]->StopEngine(LiveRestore::kNo);
  Value(RemoveApplication(context_, shop_, VolumePolicy::kKeep));
  RunUntil([this] { return !rules_.truth().apps().contains(shop_); });
}

TEST_F(HealthTest, AFirstDeploymentDoesNotAskAHostWhoseEngineIsDown) {
  hosts_[1]->StopEngine(LiveRestore::kNo);
  RunUntil([this] { return Reports(*hosts_[1], Kind::kEngine); });
  agents_.compose_containers["h2"] = {"shop-web-1"};
  Up(Web("good:1", 2));
  EXPECT_EQ(Value(DrainHost(context_, "h1", Force::kNo)), DrainStart::kRefusedLastHost);
}

TEST_F(HealthTest, AWaitingDeploymentReportsAFullDiskAndAvoidsItsHost) {
  hosts_[1]->SetDiskFull(true);
  RunUntil([this] { return Reports(*hosts_[1], Kind::kDisk); });
  Up(Web("good:1", 2));
  EXPECT_EQ(Value(InspectHost(context_, "h2")).containers, 0);
  ASSERT_EQ(Reported<HostTrouble>().size(), 1U);
  EXPECT_THAT(Reported<HostTrouble>()[0].problem.message, HasSubstr("has a full disk"));
}

TEST_F(HealthTest, ADeploymentFailsIfItsHostsCannotReachEachOther) {
  hosts_[0]->SetOverlayCut("h2", true);
  RunUntil([this] { return Reports(*hosts_[0], Kind::kPeer); });
  const compose::Package package =
      Shop(R"("web":{"image":"good:1","networks":{"shop_default":{}},"deploy":{"replicas":2}})");
  EXPECT_EQ(Finish(Deploy(context_, {.package = package})), RolloutOutcome::kUnreachable);
  EXPECT_EQ(Value(ListApplications(context_)).at(0).ready_tasks, 0U);
  hosts_[0]->SetOverlayCut("h2", false);
  EXPECT_EQ(Finish(Deploy(context_, {.package = package})), RolloutOutcome::kSucceeded);
}

TEST_F(HealthTest, ADeploymentSucceedsOnlyOnceEveryHostHasOpenedItsPort) {
  const model::ClusterPort port{{8080, "udp"}};
  agents_.open_ports = {{"h1", {port}}, {"h2", {}}};
  const Rollout rollout = Value(Deploy(context_, {.package = Published("")}));
  const RolloutResult result = Value(WaitForRollout(context_, rollout));
  EXPECT_EQ(result.outcome, RolloutOutcome::kUnreachable);
  EXPECT_EQ(result.status.message, "h2 has not opened port 8080/udp");
  auto wait = WaitForRollout(context_, rollout);
  Pass(std::chrono::seconds(2));
  agents_.open_ports["h2"] = {port};
  EXPECT_EQ(Value(std::move(wait)).outcome, RolloutOutcome::kSucceeded);
}

TEST_F(HealthTest, APortAtOneAddressMustBeOpenOnOneHost) {
  agents_.open_ports = {{"h1", {}}, {"h2", {}}};
  const Rollout rollout = Value(Deploy(context_, {.package = Published("192.0.2.1")}));
  EXPECT_EQ(Value(WaitForRollout(context_, rollout)).status.message,
            "no host has opened port 8080/udp at 192.0.2.1");
  agents_.open_ports["h2"] = {{{8080, "udp"}, "192.0.2.1"}};
  EXPECT_EQ(Finish(rollout), RolloutOutcome::kSucceeded);
}

TEST_F(HealthTest, AnAgentThatCannotListItsPortsDoesNotFailADeployment) {
  agents_.open_ports = {{"h1", {{{8080, "udp"}}}}};
  Up(Published(""));
}

TEST_F(HealthTest, AWaitForTheStartOfAServiceFailsIfItsPortStaysClosed) {
  agents_.open_ports = {{"h1", {}}};
  const Rollout rollout = Value(Deploy(context_, {.package = Published("")}));
  const ServiceGoals goals = {{"web", model::Dependency::Condition::kStarted}};
  EXPECT_THAT(Await(WaitForServices(context_, rollout, goals)).status().ToString(),
              HasSubstr("h1 has not opened port 8080/udp"));
}

TEST_F(HealthTest, ATakeOverIsRefusedIfTheServiceAlreadyHasItsDataOnAnotherHost) {
  const compose::Package package = Web("good:1");
  Up(package);
  const ComposeData found{
      .host = {.name = HostOf("web") == "h1" ? "h2" : "h1"},
      .mounts = {
          {.container = "shop_web_1", .service = "web", .target = "/rows", .source = "/srv"}}};
  const model::ClusterView view = Value(ReadCluster(context_, shop_));
  EXPECT_THAT(
      Await(AdoptComposeData(context_, view, package.application, {found})).status().ToString(),
      HasSubstr("for which " + HostOf("web") + " has other data"));
}

}  // namespace
}  // namespace keelson::control
