// A primary that is live, but on which the services cannot work.
#include <gmock/gmock.h>

#include "cluster/control/hosts/hosts.h"
#include "cluster/control/volumes/mirrors.h"
#include "cluster/events/alerts.h"
#include "cluster/events/failover_watch.h"
#include "cluster/mirror/controllers/controller.h"
#include "cluster/mirror/controllers/survival.h"
#include "cluster/model/keys.h"
#include "tests/mirror/mirror_fixture.h"

namespace keelson::sim {
namespace {

using ::testing::HasSubstr;

TEST_F(CopiesTest, TheServicesMoveToTheCopyIfTheEngineOfThePrimaryStops) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  sim_.Host(before.primary).StopEngine(SimHost::LiveRestore::kNo);
  Pass(40);
  EXPECT_EQ(record().primary, before.copy);
  EXPECT_TRUE(Writes());
  sim_.Host(before.primary).StartEngine();
  EXPECT_TRUE(Heals());
}

TEST_F(CopiesTest, ServicesThatOutliveTheEngineOfThePrimaryStay) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  sim_.Host(before.primary).StopEngine(SimHost::LiveRestore::kYes);
  Pass(90);
  EXPECT_EQ(record(), before);
}

TEST_F(CopiesTest, AMoveWaitsForATargetThatStillReportsTheVolumesOfADeletedImage) {
  ASSERT_EQ(Up(), absl::OkStatus());
  model::ClusterView late = view();
  model::Mirror moving = record();
  for (const auto& [host, state] : late.hosts()) {
    if (!moving.hosts().contains(host)) moving.move_to = host;
  }
  model::HostInfo info = late.hosts().at(moving.move_to.value()).info.value();
  info.volumes = {"shop_rows"};
  const auto store = [&late](const std::string& key, const std::string& text) {
    EXPECT_EQ(late.Apply(key, &text, late.revision() + 1), absl::OkStatus());
  };
  store(model::InfoKey(*moving.move_to), ToJson(info));
  store(model::KeyFor<model::Mirror>({name()}), ToJson(moving));

  mirror::Situation situation{late, moving.store.value(), moving.version + 1000};
  EXPECT_FALSE(DecideMirrors(situation).contains(name()));
  situation.now += 60'000;
  EXPECT_THAT(DecideMirrors(situation)[name()].cause, HasSubstr("has an outdated copy"));
}

control::DeployRequest ShopWithNetwork() {
  control::DeployRequest request = MirroredCluster::Request("shop");
  model::ServiceSpec db = *request.package.application.services.at("db");
  db.networks["shop_default"] = {};
  request.package.application.networks["shop_default"] = {};
  request.package.application.services["db"] = db;
  return request;
}

TEST_F(CopiesTest, TheServicesMoveToTheCopyIfThePrimaryHasNoContainerNetwork) {
  ASSERT_EQ(Up(ShopWithNetwork()), absl::OkStatus());
  const model::Mirror before = record();
  SimHost& primary = sim_.Host(before.primary);
  primary.PostToAgent([&] { primary.agent()->SetHostNetworkProblems({"forwarding is off"}); });
  EXPECT_TRUE(Eventually([&] { return record().primary == before.copy && Writes(); }));
}

TEST_F(CopiesTest, TheServicesMoveToTheCopyIfNoHostReachesThem) {
  ASSERT_EQ(Up(ShopWithNetwork()), absl::OkStatus());
  const model::Mirror before = record();
  for (const auto& host : sim_.hosts) {
    host->SetOverlayCut(before.primary, true);
    sim_.Host(before.primary).SetOverlayCut(host->name(), true);
  }
  EXPECT_TRUE(Eventually([&] { return record().primary == before.copy && Writes(); }));
}

TEST_F(CopiesTest, AThirdHostReplacesACopyThatCannotConnect) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  sim_.mirrors.drbd().Cut(sim_.Host(*before.copy).address());
  Pass(45);
  EXPECT_EQ(record().copy, before.copy);
  EXPECT_TRUE(Eventually([&] { return IsCopyCurrent(view(), name(), record()); }));
}

TEST_F(CopiesTest, APrimaryThatReachesNoCopyRaisesAnAlertAndTheStaleImageStays) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  sim_.mirrors.drbd().Cut(sim_.Host(before.primary).address());
  Pass(15);
  const std::vector<int64_t> stale = DeviceOn(*before.copy).image.data;
  const std::string alert = "copy-stale/mirror " + name();
  EXPECT_FALSE(events::AlertTracker().Changes({}, view(), sim_.context.now()).contains(alert));
  Pass(200);
  EXPECT_TRUE(
      events::AlertTracker().Changes({}, view(), sim_.context.now() + 100'000).contains(alert));
  EXPECT_EQ(DeviceOn(*before.copy).image.data, stale);
  sim_.mirrors.drbd().Heal(sim_.Host(before.primary).address());
  EXPECT_TRUE(Heals());
}

TEST_F(CopiesTest, AMirrorMovesOffAFullDisk) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  sim_.Host(before.primary).SetSpareSpace(true);
  sim_.Host(before.primary).SetDiskFull(true);
  ASSERT_EQ(Await(control::MoveMirror(sim_.context, name(), *before.copy)).status(),
            absl::OkStatus());
  Pass(30);
  EXPECT_EQ(record().primary, before.copy);
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, AMoveOffAFullDiskWithoutSpareSpaceStopsNothing) {
  ASSERT_EQ(Up(), absl::OkStatus());
  sim_.Host(record().primary).SetDiskFull(true);
  ASSERT_TRUE(Await(control::MoveMirror(sim_.context, name(), *record().copy)).ok());
  Pass(45);
  EXPECT_THAT(record().move_error.value_or(""), ::testing::HasSubstr("No space left"));
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, TheServicesFailOverToACordonedHostDuringARollout) {
  control::DeployRequest request = MirroredCluster::Request("shop");
  model::ServiceSpec db = *request.package.application.services.at("db");
  model::ServiceSpec base = db;
  base.mounts = {{.source = "shop_base", .target = "/base"}};
  db.mounts.push_back(base.mounts.front());
  db.depends_on["base"] = {};
  request.package.application.volumes["shop_base"] = {};
  request.package.application.services["base"] = base;
  request.package.application.services["db"] = db;
  model::ServiceSpec queue = *request.package.application.services.at("queue");
  queue.deploy.replicas = 2;
  queue.deploy.update_config.delay = absl::Minutes(10);
  request.package.application.services["queue"] = queue;
  ASSERT_EQ(Up(request), absl::OkStatus());
  queue.image = "stateful:2";
  request.package.application.services["queue"] = queue;
  ASSERT_TRUE(Await(control::Deploy(sim_.context, request)).ok());
  Pass(10);
  const model::Mirror before = record();
  ASSERT_TRUE(Await(control::CordonHost(sim_.context, *before.copy)).ok());
  sim_.Host(before.primary).LosePower();
  Pass(45);
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, AFailoverIsKnownToBeBlockedOnceTheHostOfTheCopyIsFull) {
  Pass(5);
  control::DeployRequest request = MirroredCluster::Request("shop");
  model::ServiceSpec db = *request.package.application.services.at("db");
  db.deploy.resources.reservations.memory = view().hosts().at("h1").info->memory / 10 * 6;
  request.package.application.services["db"] = db;
  ASSERT_EQ(Up(request), absl::OkStatus());
  EXPECT_TRUE(mirror::FindBlockedFailovers(view(), sim_.context.now()).empty());
  model::ApplicationSpec other{.name = model::AppId("other")};
  db.mounts.clear();
  db.deploy.placement.constraints = {"node.hostname == " + *record().copy};
  other.services["large"] = db;
  ASSERT_EQ(Up({.package = {.application = other}}), absl::OkStatus());
  EXPECT_EQ(mirror::FindBlockedFailovers(view(), sim_.context.now()).size(), 1U);
  EXPECT_TRUE(events::FailoverWatch()
                  .Update(view(), sim_.context.now())
                  .contains({model::AppId("shop"), "db"}));
}

TEST_F(CopiesTest, ADamagedFileSystemIsReportedUntilItIsMountedAgain) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  DeviceOn(before.primary).state.damaged = true;
  EXPECT_THAT(Up().ToString(), HasSubstr("is read-only"));
  ASSERT_TRUE(Await(control::MoveMirror(sim_.context, name(), *before.copy)).ok());
  EXPECT_TRUE(Eventually([&] { return record().primary == before.copy && Warnings().empty(); }));
}

TEST_F(CopiesTest, AVolumeWarnsBeforeItRunsOutOfInodes) {
  ASSERT_EQ(Up(), absl::OkStatus());
  DeviceOn(record().primary).state.used_inodes_percent = 90;
  Pass(3);
  EXPECT_THAT(Warnings(), HasSubstr("90% of the inodes"));
}

}  // namespace
}  // namespace keelson::sim
