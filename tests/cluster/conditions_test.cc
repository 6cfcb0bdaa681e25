// What an agent concludes from its probes.
#include "cluster/agent/monitors/disk_monitor.h"
#include "cluster/agent/monitors/peer_probes.h"
#include "cluster/agent/tasks/probed_ports.h"
#include "gmock/gmock.h"
#include "tests/cluster/cluster_maker.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson::testing {
namespace {

TEST(DiskSpaceTest, ALargeDiskIsFullOnlyBelowHalfAGibibyte) {
  constexpr int64_t kTebibyte = int64_t{1} << 40;
  EXPECT_TRUE(agent::CheckSpace("/d", {kTebibyte, 600 << 20}, false).ok());
  EXPECT_EQ(agent::CheckSpace("/d", {kTebibyte, 500 << 20}, false).message(),
            "/d needs 768 MiB of free space");
}

TEST(DiskSpaceTest, AFullDiskNeedsMoreSpaceToRecoverThanItNeededToFail) {
  EXPECT_TRUE(agent::CheckSpace("/d", {1000, 25}, false).ok());
  EXPECT_FALSE(agent::CheckSpace("/d", {1000, 25}, true).ok());
}

TEST(DiskSpaceTest, ADiskWithoutFreeInodesIsFull) {
  EXPECT_EQ(agent::CheckSpace("/d", {1000, 900, 1000, 1}, false).message(),
            "/d has too few free inodes");
}

TEST(DiskSpaceTest, ADiskAt97PercentWarnsButIsNotFull) {
  EXPECT_FALSE(agent::CheckReserve("/d", {1000, 30}, false).ok());
  EXPECT_TRUE(agent::CheckSpace("/d", {1000, 30}, false).ok());
}

TEST(DiskSpaceTest, ReservedBlocksDoNotCountAsUsed) {
  EXPECT_TRUE(
      agent::CheckReserve("/d", {.bytes = 2520, .free_bytes = 200, .reserved_bytes = 2200}, false)
          .ok());
}

TEST(DiskSpaceTest, TheWarningDoesNotFlapAtItsThreshold) {
  EXPECT_TRUE(agent::CheckReserve("/d", {1000, 110}, false).ok());
  EXPECT_FALSE(agent::CheckReserve("/d", {1000, 110}, true).ok());
}

TEST(DnsVerdictTest, ThreeBlockedQueriesInARowBlameTheFirewall) {
  using enum agent::DnsResult;
  agent::DnsVerdict verdict;
  for (const agent::DnsResult result : {kBlocked, kBlocked, kOk, kBlocked, kBlocked})
    EXPECT_TRUE(verdict.Add(result).value_or(absl::OkStatus()).ok());
  EXPECT_THAT(verdict.Add(kBlocked).value().ToString(), ::testing::HasSubstr("firewall drops"));
}

TEST(DnsVerdictTest, AServerThatIsSilentToTheHostTooGetsTenRounds) {
  agent::DnsVerdict verdict;
  for (int i = 0; i < 9; ++i) EXPECT_FALSE(verdict.Add(agent::DnsResult::kNoResponse).has_value());
  EXPECT_FALSE(verdict.Add(agent::DnsResult::kNoResponse).value().ok());
}

TEST(EngineInfoTest, ARootlessEngineIsRecognisedByItsSecurityOptions) {
  const auto is_rootless = [](const std::string& options) {
    return engine::InspectSystem()
        .read({200, R"({"SecurityOptions":[)" + options + "]}"})
        ->rootless;
  };
  EXPECT_TRUE(is_rootless(R"("name=seccomp,profile=builtin","name=rootless")"));
  EXPECT_FALSE(is_rootless(R"("name=userns")"));
}

TEST(PeersToProbeTest, AHostProbesTheNextEightHostsThatAreLiveAndHaveATarget) {
  ClusterMaker cluster;
  for (char name = 'a'; name <= 'l'; ++name) {
    cluster.Host({name});
    if (name == 'b') continue;
    cluster.ChangeHost({name}, [](model::HostInfo& info) { info.probe_address = "10.210.1.254"; });
  }
  cluster.Lose("c");
  EXPECT_THAT(agent::PeersToProbe(cluster.view(), "k"),
              ::testing::ElementsAre("l", "a", "d", "e", "f", "g", "h", "i"));
}

TEST(ProbedPortsTest, AWideRangeDoesNotHideALaterPort) {
  model::ServiceSpec spec;
  for (int64_t port = 9000; port <= 19000; ++port) spec.ports.push_back({.target = port});
  spec.ports.push_back({.target = 20000});
  const agent::ProbedPorts ports = agent::PortsToProbe(spec);
  EXPECT_EQ(ports.numbers.size(), 17U);
  EXPECT_EQ(ports.numbers.back(), 20000);
}

class ReadinessTest : public ::testing::Test {
 protected:
  model::TaskStatus Status() const { return agent::StatusOf(allocation_, observed_); }

  const model::Allocation allocation_{
      .spec = SpecOf(R"({"image":"a","ports":[{"target":443},{"target":80}]})")};
  agent::Observed observed_{.container =
                                engine::Container{.run = engine::Container::Run::kRunning}};
};

TEST_F(ReadinessTest, TheWaitNamesItsPortsAndEndsWithAFailure) {
  EXPECT_EQ(Status().message, "waiting for port 80 or 443 to accept connections");
  EXPECT_FALSE(Status().failing());
  observed_.probe_timed_out = true;
  EXPECT_THAT(Status().message,
              ::testing::StartsWith("port 80 or 443 has accepted no connection for 2m"));
  EXPECT_TRUE(Status().failing());
}

TEST_F(ReadinessTest, AContainerThatListensLateStillBecomesReady) {
  observed_.probe_timed_out = observed_.probe_passed = true;
  EXPECT_TRUE(Status().ready());
}

TEST_F(ReadinessTest, APausedContainerIsNotReady) {
  observed_.probe_passed = true;
  observed_.container->run = engine::Container::Run::kPaused;
  EXPECT_EQ(Status().health, model::Health::kNotReady);
  EXPECT_EQ(Status().message, "the container is paused; `kvctl unpause` resumes it");
}

using EngineOutageTest = ContainersFixture;

TEST_F(EngineOutageTest, AJobThatHasOutlivedItsEngineIsNotStartedAgainWhenItEnds) {
  Want({Web("a", R"({"image":"nginx"})")});
  containers_->OnEngineLost(absl::UnavailableError("down"));
  containers_->Resync();
  Run();
  engine_.Exit(kWeb, 0);
  SendEvent(kWeb);
  EXPECT_EQ(states_.at("a").phase, model::Phase::kComplete);
}

}  // namespace
}  // namespace keelson::testing
