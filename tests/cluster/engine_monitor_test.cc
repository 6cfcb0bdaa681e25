// What an agent reports about an engine that responds, but cannot create the overlay network.
#include "cluster/agent/monitors/engine_monitor.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson::testing {
namespace {

class EngineMonitorTest : public ContainersFixture {
 protected:
  void SetUp() override {
    monitor_.SetSubnet({"10.210.0.0/16", 1});
    monitor_.SetNetworkProcessResult(absl::OkStatus());
    RefuseNextNetwork();
    monitor_.Start();
    Run();
  }

  void RefuseNextNetwork() {
    if (refuses_) engine_.FailNext("POST /networks/create", {500, R"({"message":"no space"})"});
  }
  const model::HostConditions& conditions() const { return report_.info().conditions; }

  bool refuses_ = true;
  std::vector<std::string> messages_;
  agent::HostReport report_{volumes_.publisher,
                            volumes_.local,
                            {.host = "h1", .now = [] { return 1; }, .mtu = [] { return 1500; }}};
  agent::DiskMonitor disks_{{host_.loop, host_.workers, sensors_, report_}, "/data"};
  agent::EngineMonitor monitor_{
      {host_.loop, engine_, volumes_.volumes, *containers_, report_, disks_},
      [this] { RefuseNextNetwork(); },
      agent::AgentLog(
          [this](auto, auto message, const auto&) { messages_.emplace_back(message); })};
};

TEST_F(EngineMonitorTest, AnEngineThatHasReturnedIsNotReportedAsDown) {
  engine_.SetAway(true);
  Run(absl::Seconds(3));
  ASSERT_TRUE(model::HasFailed(conditions().engine));
  engine_.SetAway(false);
  Run(absl::Seconds(3));
  EXPECT_FALSE(model::HasFailed(conditions().engine));
  EXPECT_THAT(conditions().network.value().message, ::testing::HasSubstr("no space"));
}

TEST_F(EngineMonitorTest, AnExitWhoseEventWasLostIsStillNoticed) {
  Want({Web("a", R"({"image":"nginx"})")});
  Run(absl::Minutes(5));
  engine_.Exit(kWeb, 0);
  Run(absl::Seconds(12));
  EXPECT_EQ(states_.at("a").phase, model::Phase::kComplete);
}

TEST_F(EngineMonitorTest, TheFailureAndItsEndAreLoggedOnce) {
  Run(absl::Seconds(30));
  refuses_ = false;
  Run(absl::Seconds(3));
  EXPECT_FALSE(model::HasFailed(conditions().network));
  EXPECT_THAT(messages_, ::testing::ElementsAre("found the container engine",
                                                "can't create the overlay network",
                                                "the container network has failed",
                                                "the container network works again"));
}

}  // namespace
}  // namespace keelson::testing
