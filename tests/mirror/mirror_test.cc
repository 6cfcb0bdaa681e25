// Scenarios of mirrored volumes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/control/deploy/plan.h"
#include "cluster/control/hosts/drain.h"
#include "cluster/control/hosts/hosts.h"
#include "cluster/control/volumes/mirror_settings.h"
#include "cluster/control/volumes/mirrors.h"
#include "cluster/control/waits/rollout_wait.h"
#include "cluster/mirror/controllers/status.h"
#include "cluster/mirror/saved_mirrors.h"
#include "tests/mirror/mirror_fixture.h"

namespace keelson::sim {
namespace {

using ::testing::HasSubstr;

TEST_F(CopiesTest, TheCopyTakesOverAndAThirdHostBecomesTheNewCopy) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  sim_.Host(before.primary).LosePower();
  ASSERT_TRUE(Eventually([&] { return Writes(); }));
  EXPECT_EQ(record().primary, before.copy);
  EXPECT_THAT(Warnings(), HasSubstr("is stale"));
  ASSERT_TRUE(Eventually([&] { return IsCopyCurrent(view(), name(), record()); }));
  EXPECT_FALSE(before.hosts().contains(*record().copy));
  sim_.Host(before.primary).Boot();
  EXPECT_TRUE(Heals());
}

TEST_F(CopiesTest, WritesContinueWithoutTheAgentEvenIfTheCopyIsLost) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  sim_.Host(before.primary).KillAgent();
  Pass(30);
  EXPECT_EQ(record().epoch, before.epoch);
  sim_.Host(*before.copy).LosePower();
  Pass(5);
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, AStaleCopyIsUsedOnlyOnRequestAndTheNewerOneIsKept) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = LosePrimaryWithStaleCopy();
  EXPECT_FALSE(Writes());
  const auto use = [&](control::LostWrites lost) {
    return Await(control::UseMirrorCopy(sim_.context, name(), *before.copy, lost)).status();
  };
  EXPECT_THAT(use(control::LostWrites::kRefuse).ToString(),
              HasSubstr("lacks all writes since 2027"));
  const std::vector<int64_t> newer = DeviceOn(before.primary).image.data;
  sim_.mirrors.Forgive();
  ASSERT_EQ(use(control::LostWrites::kAccept), absl::OkStatus());
  sim_.Host(before.primary).Boot();
  ASSERT_TRUE(Eventually([&] { return IsCopyCurrent(view(), name(), record()) && Writes(); }));
  EXPECT_EQ(DeviceOn(before.primary).image.data, newer);
  ASSERT_TRUE(Await(control::DiscardMirrorCopy(sim_.context, name(), before.primary)).ok());
  EXPECT_TRUE(Eventually([&] { return DeviceOn(before.primary).image.bytes == 0; }));
}

TEST_F(CopiesTest, TheRemovalOfThePrimarysKeysDoesNotMakeItsCopyCurrent) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = LosePrimaryWithStaleCopy();
  const auto keys = client::KeyRange::Prefix(model::HostPrefix(before.primary));
  ASSERT_TRUE(Await(sim_.user.kv().DeleteAsync(keys)).ok());
  Pass(20);
  EXPECT_EQ(record().primary, before.primary);
}

TEST_F(CopiesTest, AMarkFromBeforeAFenceFails) {
  ASSERT_EQ(Up(), absl::OkStatus());
  sim_.Host(record().primary).KillAgent();
  const mirror::Claim claim{name(), record().primary, record().term, record()};
  ASSERT_TRUE(Await(mirror::Fence(sim_.user.kv(), claim, 1)).ok());
  const auto before = Await(mirror::ReadSnapshot(sim_.user.kv(), claim));
  ASSERT_TRUE(Await(mirror::Fence(sim_.user.kv(), claim, 1)).ok());
  EXPECT_TRUE(
      absl::IsAborted(Await(mirror::MarkCurrent(sim_.user.kv(), claim, *before, 2)).status()));
}

TEST_F(CopiesTest, APrimaryThatHasLostItsImageGetsItBackFromTheCopy) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  sim_.Host(before.primary).LosePower();
  DeviceOn(before.primary) = {};
  sim_.Host(before.primary).Boot();
  EXPECT_TRUE(Heals());
  EXPECT_EQ(record().primary, before.copy);
}

TEST_F(CopiesTest, ADrainMovesThePrimaryAndThenReplacesTheCopy) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  ASSERT_TRUE(Await(control::DrainHost(sim_.context, before.primary, control::Force::kNo)).ok());
  const auto targets = Await(control::EvacuateMirrors(sim_.context, before.primary));
  EXPECT_EQ(
      Await(control::WaitForEvacuation(sim_.context, before.primary, *targets, Ignore)).status(),
      absl::OkStatus());
  EXPECT_EQ(record().primary, before.copy);
  EXPECT_FALSE(record().hosts().contains(before.primary));
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, AMoveEndsSoonIfAnotherProcessHoldsTheDevice) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  DeviceOn(before.primary).is_held_open = true;
  ASSERT_TRUE(Await(control::MoveMirror(sim_.context, name(), *before.copy)).ok());
  Pass(45);
  EXPECT_THAT(record().move_error.value_or(""), HasSubstr("still uses the volumes"));
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, TheServicesReturnToADrainedPrimaryIfTheirMoveFails) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  DeviceOn(before.primary).is_held_open = true;
  ASSERT_TRUE(Await(control::DrainHost(sim_.context, before.primary, control::Force::kNo)).ok());
  ASSERT_TRUE(Await(control::EvacuateMirrors(sim_.context, before.primary)).ok());
  Pass(45);
  ASSERT_TRUE(record().move_error);
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, TheServicesFailOverToACordonedHost) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  ASSERT_TRUE(Await(control::CordonHost(sim_.context, *before.copy)).ok());
  sim_.Host(before.primary).LosePower();
  Pass(45);
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, AMoveCanBeCancelledAfterTheServicesHaveStopped) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  DeviceOn(before.primary).is_held_open = true;
  ASSERT_TRUE(Await(control::MoveMirror(sim_.context, name(), *before.copy)).ok());
  ASSERT_TRUE(Eventually([&] { return !Writes(); }));
  ASSERT_TRUE(Await(control::MoveMirror(sim_.context, name(), before.primary)).ok());
  EXPECT_TRUE(Heals());
  EXPECT_EQ(record().primary, before.primary);
}

TEST_F(CopiesTest, ACompletedContainerDoesNotRunAgainAndItsHostCanBecomeTheCopy) {
  control::DeployRequest request = MirroredCluster::Request("shop");
  model::ServiceSpec seed{.image = "good:1"};
  seed.mounts = request.package.application.services.at("db")->mounts;
  request.package.application.services["seed"] = seed;
  ASSERT_EQ(Up(request), absl::OkStatus());
  SimHost& first = sim_.Host(record().primary);
  first.End(first.engine().Find("shop-seed-1")->id, 0);
  Pass(15);
  first.LosePower();
  Pass(100);
  EXPECT_EQ(sim_.Host(record().primary).engine().Find("shop-seed-1"), nullptr);
  first.Boot();
  ASSERT_TRUE(Heals());
  Pass(15);
  EXPECT_EQ(Await(control::MoveMirror(sim_.context, name(), first.name())).status(),
            absl::OkStatus());
}

TEST_F(CopiesTest, AServiceThatIsPinnedToItsHostGetsItsVolumeBack) {
  control::DeployRequest request = MirroredCluster::Request("shop");
  model::ServiceSpec db = *request.package.application.services.at("db");
  db.deploy.placement.constraints = {"node.hostname == h2"};
  request.package.application.services["db"] = db;
  ASSERT_EQ(Up(request), absl::OkStatus());
  EXPECT_THAT(Warnings(), HasSubstr("does not meet the constraints of db"));
  sim_.Host("h2").LosePower();
  Pass(100);
  sim_.Host("h2").Boot();
  EXPECT_TRUE(Heals());
  EXPECT_EQ(record().primary, "h2");
}

TEST_F(CopiesTest, ACancelledMoveThatAConstraintAskedForDoesNotBeginAgain) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  DeviceOn(before.primary).is_held_open = true;
  control::DeployRequest request = MirroredCluster::Request("shop");
  model::ServiceSpec db = *request.package.application.services.at("db");
  db.deploy.placement.constraints = {"node.hostname == " + *before.copy};
  request.package.application.services["db"] = db;
  ASSERT_TRUE(Await(control::Deploy(sim_.context, request)).ok());
  ASSERT_TRUE(Eventually([&] { return record().move_to.has_value(); }));
  ASSERT_TRUE(Await(control::MoveMirror(sim_.context, name(), before.primary)).ok());
  DeviceOn(before.primary).is_held_open = false;
  Pass(20);
  EXPECT_EQ(record().primary, before.primary);
}

TEST_F(CopiesTest, AVolumeWarnsBeforeItIsFullAndGrowsInUse) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  sim_.mirrors.KernelOf(sim_.Host(before.primary)).used_bytes = before.bytes / 8 * 7;
  Pass(3);
  EXPECT_THAT(Warnings(), HasSubstr("87% of 4 GiB"));
  control::DeployRequest request = MirroredCluster::Request("shop");
  request.package.mirror_bytes = int64_t{1} << 40;
  EXPECT_THAT(Up(request).ToString(), HasSubstr("cannot grow"));
  request.package.mirror_bytes = 2 * before.bytes;
  ASSERT_EQ(Up(request), absl::OkStatus());
  EXPECT_EQ(DeviceOn(*before.copy).image.filesystem_bytes, 2 * before.bytes);
  EXPECT_EQ(record().epoch, before.epoch);
}

TEST_F(CopiesTest, ARestartedAgentStartsContainersWhileTheGrowthKeepsFailing) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = record();
  // The model refuses to grow beyond the image of the copy.
  DeviceOn(before.primary).image.bytes = 4 * before.bytes;
  control::DeployRequest request = MirroredCluster::Request("shop");
  request.package.mirror_bytes = 2 * before.bytes;
  ASSERT_TRUE(Await(control::Deploy(sim_.context, request)).ok());
  ASSERT_TRUE(Eventually([&] { return Warnings().find("can't grow") != std::string::npos; }));
  sim_.Host(before.primary).KillAgent();
  sim_.Host(before.primary).StartAgent();
  Pass(15);
  const auto rollout = Await(control::Deploy(sim_.context, MirroredCluster::Request("shop", 2)));
  ASSERT_TRUE(rollout.ok());
  EXPECT_EQ(Await(control::WaitForRollout(sim_.context, *rollout)).status(), absl::OkStatus());
  EXPECT_TRUE(Writes());
}

TEST_F(CopiesTest, AVerificationFindsAndRepairsADifference) {
  ASSERT_EQ(Up(), absl::OkStatus());
  ASSERT_TRUE(Writes());
  DeviceOn(*record().copy).image.data.clear();
  EXPECT_GT(Await(control::VerifyMirror(sim_.context, name()))->differing_bytes, 0);
  ASSERT_TRUE(Heals());
  EXPECT_EQ(Await(control::VerifyMirror(sim_.context, name()))->differing_bytes, 0);
}

TEST_F(CopiesTest, TwoCopiesAreRefusedWithTheReasonOfEachHost) {
  for (const char* host : {"h1", "h3"})
    sim_.mirrors.KernelOf(sim_.Host(host)).support = absl::NotFoundError("install drbd-utils");
  EXPECT_THAT(Up().ToString(), HasSubstr("h1, h3: install drbd-utils"));
  EXPECT_TRUE(view().apps().empty());
}

TEST_F(CopiesTest, TheDefaultOfTheClusterAvoidsAHostThatCannotMirror) {
  sim_.mirrors.KernelOf(sim_.Host("h1")).support = absl::NotFoundError("install drbd-utils");
  Pass(5);
  ASSERT_TRUE(Await(control::SetDefaultCopies(sim_.context, 2)).ok());
  control::DeployRequest request = MirroredCluster::Request("shop");
  request.package.copies.reset();
  ASSERT_EQ(Up(request), absl::OkStatus());
  EXPECT_THAT(record().hosts(), ::testing::ElementsAre("h2", "h3"));
}

TEST_F(CopiesTest, APlanPromisesNoFailOverToAStaleCopyOfALostPrimary) {
  ASSERT_EQ(Up(), absl::OkStatus());
  const model::Mirror before = LosePrimaryWithStaleCopy();
  const compose::Package package = MirroredCluster::Request("shop").package;
  const auto plan = Await(control::PlanDeployment(sim_.context, {.package = package}));
  ASSERT_TRUE(plan.ok() && plan->survival);
  EXPECT_THAT(plan->survival->mirrors.at(0).problem.value_or(""), HasSubstr("is stale"));
  EXPECT_THAT(plan->survival->losses.at(before.primary), ::testing::SizeIs(1));
}

TEST_F(CopiesTest, APlanShowsThatOnlyAServiceWithAHostPathWaits) {
  Pass(5);
  compose::Package package = MirroredCluster::Request("shop").package;
  model::ServiceSpec files{.image = "good:1"};
  files.mounts = {{.type = model::MountType::kBind, .source = "/srv/files", .target = "/files"}};
  package.application.services["files"] = files;
  const auto plan = Await(control::PlanDeployment(sim_.context, {.package = package}));
  ASSERT_TRUE(plan.ok() && plan->survival);
  EXPECT_THAT(plan->survival->losses.at(plan->survival->mirrors.at(0).primary),
              ::testing::ElementsAre(::testing::Key("files")));
}

}  // namespace
}  // namespace keelson::sim
