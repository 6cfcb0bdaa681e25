// Each test finds a problem of a mirror, calls the use case of the advised command, and sees the
// problem end.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "cluster/control/volumes/mirrors.h"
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
  ASSERT_THAT(Report(), HasSubstr("`kvctl volume use "));
  sim_.mirrors.Forgive();
  const auto lost = control::LostWrites::kAccept;
  ASSERT_TRUE(Await(control::UseMirrorCopy(sim_.context, name(), *before.copy, lost)).ok());
  sim_.Host(before.primary).Boot();
  ASSERT_TRUE(Eventually([this] { return IsCopyCurrent(view(), name(), record()) && Writes(); }));
  ASSERT_THAT(Report(), HasSubstr("`kvctl volume rm "));
  ASSERT_TRUE(Await(control::DiscardMirrorCopy(sim_.context, name(), before.primary)).ok());
  ExpectEnd();
}

}  // namespace
}  // namespace keelson::sim
