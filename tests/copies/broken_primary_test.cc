// A primary that is live, but on which the services cannot work.
#include <gmock/gmock.h>

#include "cluster/control/mirrors.h"
#include "tests/copies/copies_fixture.h"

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
