// Each test finds a problem of a mirror, calls the use case of the advised command, and sees the
// problem end.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "cluster/control/hosts/hosts.h"
#include "cluster/control/volumes/mirrors.h"
#include "cluster/events/alerts.h"
#include "cluster/status/problem.h"
#include "tests/mirror/mirror_fixture.h"

namespace keelson::sim {
namespace {

using ::testing::HasSubstr;

class MirrorAdviceTest : public CopiesTest {
 protected:
  void SetUp() override {
    ASSERT_EQ(Up(), absl::OkStatus());
    ASSERT_TRUE(Writes());
  }

  std::string Report() {
    std::string text;
    for (const status::Problem& problem : status::ProblemsOf(view(), sim_.context.now()))
      absl::StrAppend(&text, problem.id(), ": ", problem.cause, ". ", problem.advice, "\n");
    return text;
  }
  // Supposes that the record keeps this value, and that nothing else changes.
  void ExpectLateAlert(const model::Mirror& stuck, const std::string& alert) {
    model::ClusterView frozen = view();
    const std::string value = ToJson(stuck);
    ASSERT_TRUE(frozen.Apply(model::Mirror::kKeys + name(), &value, frozen.revision() + 1).ok());
    events::AlertTracker tracker;
    const model::Millis now = sim_.context.now();
    EXPECT_FALSE(tracker.Changes({}, frozen, now).contains(alert));
    EXPECT_FALSE(tracker.Changes({}, frozen, now + 299'000).contains(alert));
    EXPECT_TRUE(tracker.Changes({}, frozen, now + 300'000).contains(alert));
  }
  void ExpectEnd() {
    EXPECT_TRUE(Eventually([this] { return Report().empty(); })) << Report();
    EXPECT_TRUE(Heals());
  }
};

TEST_F(MirrorAdviceTest, AFullMirrorGrowsWithALargerSize) {
  sim_.mirrors.KernelOf(sim_.Host(record().primary)).used_bytes = record().bytes / 8 * 7;
  Pass(3);
  ASSERT_THAT(Report(), HasSubstr("Raise `x-size`"));
  control::DeployRequest request = MirroredCluster::Request("shop");
  request.package.mirror_bytes = 2 * record().bytes;
  ASSERT_EQ(Up(request), absl::OkStatus());
  ExpectEnd();
}

TEST_F(MirrorAdviceTest, ACordonDoesNotHideATaintThatPreventsAFailOver) {
  const std::string copy = *record().copy;
  for (const auto& host : sim_.hosts)
    ASSERT_TRUE(Await(control::CordonHost(sim_.context, host->name())).ok());
  Pass(3);
  ASSERT_THAT(Report(), HasSubstr("could fail over to that host"));
  ASSERT_TRUE(Await(control::TaintHost(sim_.context, copy, {{"gpu", "only"}})).ok());
  Pass(3);
  EXPECT_THAT(Report(), HasSubstr("Not every service could start there"));
}

TEST_F(MirrorAdviceTest, AMoveRepairsADamagedFileSystem) {
  DeviceOn(record().primary).state.damaged = true;
  Pass(5);
  ASSERT_THAT(Report(), HasSubstr("`kvctl volume move "));
  ASSERT_THAT(Report(), HasSubstr(" " + *record().copy + "`"));
  ASSERT_TRUE(Await(control::MoveMirror(sim_.context, name(), *record().copy)).ok());
  ExpectEnd();
}

TEST_F(MirrorAdviceTest, ASecondVerificationEndsTheReportOfADifference) {
  DeviceOn(*record().copy).image.data.clear();
  ASSERT_TRUE(Await(control::VerifyMirror(sim_.context, name())).ok());
  ASSERT_TRUE(Heals());
  ASSERT_THAT(Report(), HasSubstr("`kvctl volume verify"));
  ASSERT_TRUE(Await(control::VerifyMirror(sim_.context, name())).ok());
  ExpectEnd();
}

TEST_F(MirrorAdviceTest, AStaleCopyIsChosenAndTheFormerOneIsDiscarded) {
  const model::Mirror before = LosePrimaryWithStaleCopy();
  ASSERT_THAT(Report(), HasSubstr("copy-stale"));
  ASSERT_THAT(Report(),
              HasSubstr("run `kvctl volume use shop_rows " + *before.copy + " --force`."));
  sim_.mirrors.Forgive();
  const auto lost = control::LostWrites::kAccept;
  ASSERT_TRUE(Await(control::UseMirrorCopy(sim_.context, name(), *before.copy, lost)).ok());
  sim_.Host(before.primary).Boot();
  ASSERT_TRUE(Eventually([this] { return IsCopyCurrent(view(), name(), record()) && Writes(); }));
  ASSERT_THAT(Report(), HasSubstr("`kvctl volume rm "));
  ASSERT_TRUE(Await(control::DiscardMirrorCopy(sim_.context, name(), before.primary)).ok());
  ExpectEnd();
}

TEST_F(MirrorAdviceTest, NoCopyIsOfferedWhileBothHostsAreLost) {
  for (const std::string& host : record().hosts()) sim_.Host(host).LosePower();
  Pass(90);
  EXPECT_THAT(Report(), HasSubstr("No live host has a complete copy"));
}

TEST_F(MirrorAdviceTest, ASwitchThatDoesNotEndRaisesAnAlert) {
  model::Mirror stuck = record();
  stuck.handing_over = sim_.context.now();
  ExpectLateAlert(stuck, "mirror-problem/mirror " + name());
}

TEST_F(MirrorAdviceTest, GrowthThatDoesNotEndRaisesAnAlert) {
  model::Mirror stuck = record();
  stuck.bytes *= 2;
  ExpectLateAlert(stuck, "mirror-problem/size of mirror " + name());
}

}  // namespace
}  // namespace keelson::sim
