// Disks that fail a write, and moves that cannot succeed.
#include <gmock/gmock.h>

#include "cluster/control/volumes/mirrors.h"
#include "tests/mirror/mirror_fixture.h"

namespace keelson::sim {
namespace {

using ::testing::HasSubstr;

class DiskErrorTest : public CopiesTest {
 protected:
  void SetUp() override {
    ASSERT_EQ(Up(), absl::OkStatus());
    before_ = record();
  }
  void FailWrite(const std::string& host) {
    DeviceOn(host).state.disk = DeviceOn(host).image.disk = mirror::DiskState::kInconsistent;
  }
  std::string Use(const std::string& host, control::LostWrites lost) {
    return Await(control::UseMirrorCopy(sim_.context, name(), host, lost)).status().ToString();
  }

  model::Mirror before_;
};

TEST_F(DiskErrorTest, ForceMountsTheNewestImageAfterAnErrorBesideAStaleCopy) {
  sim_.Host(*before_.copy).LosePower();
  Pass(15);
  FailWrite(before_.primary);
  Pass(5);
  EXPECT_THAT(Use(before_.primary, control::LostWrites::kRefuse), HasSubstr("may be damaged"));
  ASSERT_EQ(Use(before_.primary, control::LostWrites::kAccept), "OK");
  EXPECT_TRUE(Eventually([&] { return IsCopyCurrent(view(), name(), record()) && Writes(); }));
  EXPECT_EQ(record().primary, before_.primary);
}

TEST_F(DiskErrorTest, ForceRefusesTheTargetOfAnUnfinishedResync) {
  LosePrimaryWithStaleCopy();
  FailWrite(*before_.copy);
  Pass(5);
  EXPECT_THAT(Use(*before_.copy, control::LostWrites::kAccept), HasSubstr("no complete copy"));
}

TEST_F(DiskErrorTest, ACopyThatHasFailedWithoutThePrimarysAgentNeverTakesOver) {
  sim_.Host(before_.primary).KillAgent();
  Pass(20);
  // The disk keeps no mark of its failure.
  DeviceOn(*before_.copy).state.disk = mirror::DiskState::kFailed;
  Pass(5);
  EXPECT_FALSE(IsCopyCurrent(view(), name(), record()));
  sim_.Host(before_.primary).LosePower();
  sim_.Host(*before_.copy).LosePower();
  sim_.Host(*before_.copy).Boot();
  Pass(40);
  EXPECT_EQ(record().primary, before_.primary);
}

TEST_F(CopiesTest, AMoveIsRefusedWithoutAStopIfAProcessUsesTheVolumes) {
  ASSERT_EQ(Up(), absl::OkStatus());
  DeviceOn(record().primary).has_open_files = true;
  ASSERT_TRUE(Await(control::MoveMirror(sim_.context, name(), *record().copy)).ok());
  ASSERT_TRUE(Eventually([&] { return record().handing_over || record().move_error; }));
  EXPECT_THAT(record().move_error.value_or(""), HasSubstr("the process 7 (sh)"));
}

TEST_F(CopiesTest, AMoveEndsSoonIfAFileIsOpenedAfterTheSearch) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  const auto asked = control::MoveMirror(sim_.context, name(), *before.copy);
  for (int step = 0; step < 10'000 && !record().handing_over; ++step)
    world().RunUntil(world().now() + std::chrono::milliseconds(1));
  ASSERT_TRUE(record().handing_over);
  DeviceOn(before.primary).has_open_files = true;
  Pass(45);
  EXPECT_THAT(record().move_error.value_or(""), HasSubstr("still uses the volumes"));
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, FlushesAreTurnedOffAfterAnUpgradeAndAfterANewConnection) {
  ASSERT_EQ(Up(), absl::OkStatus());
  SimHost& primary = sim_.Host(record().primary);
  bool& gets_flushes = DeviceOn(primary.name()).gets_flushes;
  primary.KillAgent();
  gets_flushes = true;
  primary.StartAgent();
  ASSERT_TRUE(Eventually([&] { return !gets_flushes; }));
  sim_.mirrors.drbd().Cut(primary.address());
  Pass(10);
  gets_flushes = true;
  sim_.mirrors.drbd().Heal(primary.address());
  EXPECT_TRUE(Eventually([&] { return !gets_flushes; }));
}

// The engine of the simulator has version 20.10, which never unmounts a mirrored volume again once
// it has tried to start its container at boot.
TEST_F(CopiesTest, OnlyTheAgentRestartsAContainerOfAMirrorOnAnOldEngine) {
  control::DeployRequest request = MirroredCluster::Request("shop");
  model::ServiceSpec reader = *request.package.application.services.at("db");
  reader.mounts.clear();
  reader.volumes_from = {"db:ro"};
  reader.depends_on["db"] = {};  // As the loader of compose files adds it.
  request.package.application.services["reader"] = reader;
  ASSERT_EQ(Up(request), absl::OkStatus());
  SimHost& primary = sim_.Host(record().primary);
  for (const char* container : {"shop-db-1", "shop-reader-1"}) {
    const auto* const found = primary.engine().Find(container);
    ASSERT_NE(found, nullptr);
    EXPECT_EQ(found->body.Find("HostConfig")->Find("RestartPolicy")->TextOf("Name"), "no");
  }
  primary.End(primary.engine().Find("shop-db-1")->id, 0);
  Pass(5);
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, AMoveToAHostThatCannotConnectBringsTheFormerCopyBack) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  for (const auto& host : sim_.hosts) {
    if (before.hosts().contains(host->name())) continue;
    sim_.mirrors.drbd().Cut(host->address());
    ASSERT_TRUE(Await(control::MoveMirror(sim_.context, name(), host->name())).ok());
  }
  ASSERT_TRUE(Eventually([&] { return record().move_error.has_value(); }));
  EXPECT_TRUE(Heals());
  EXPECT_EQ(record().hosts(), before.hosts());
}

}  // namespace
}  // namespace keelson::sim
