// The agent's spare space on real file systems that another program fills.
#include <gtest/gtest.h>

#include <string>

#include "cluster/agent/local_disk.h"
#include "tests/harness/process.h"
#include "tests/process/small_disk.h"

namespace keelson::testing {
namespace {

class SpareSpaceTest : public ::testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    if (!small_.why_not().empty())
      GTEST_SKIP() << "SKIPPED, NOTHING WAS TESTED: can't mount a tmpfs: " << small_.why_not();
    if (GetParam() == "tmpfs") return;
    const CommandResult mounted = RunCommand(
        {"sh", "-c", R"(truncate -s $3 "$0" && mkfs.$2 -q "$0" && mount -o loop "$0" "$1")",
         images_.path() + "/image", small_.path(), GetParam(),
         GetParam() == "xfs" ? "300M" : "32M"});
    if (mounted.exit_code != 0)
      GTEST_SKIP() << "SKIPPED, NOTHING WAS TESTED: can't mount an image: " << mounted.err;
  }
  void TearDown() override { umount2(small_.path().c_str(), MNT_DETACH); }

  std::string At(const std::string& name) const { return small_.path() + "/" + name; }
  // Unlike SmallDisk::Fill, this also takes the blocks that ext4 reserves for root.
  void Fill() const {
    RunCommand({"sh", "-c", R"(for i in 1 2; do dd bs=4k </dev/zero >>"$0"; sync -f "$0"; done)",
                At("fill")});
  }

  const TempDir images_;
  SmallDisk small_{8};
  const agent::Ownership owner_{.uid = geteuid(), .gid = getegid()};
  const std::string text_ = std::string(5000, 'x');
};

TEST_P(SpareSpaceTest, ASmallFileIsReplacedManyTimesOnADiskThatStaysFull) {
  agent::LocalDisk disk(At("spare"));
  for (int round = 0; round < 80; ++round) {
    Fill();
    ASSERT_FALSE(disk.Write(At("other"), text_, owner_).ok()) << round;
    const std::string text = text_ + std::to_string(round);
    ASSERT_EQ(disk.WriteEvenIfFull(At("moves"), text, owner_), absl::OkStatus()) << round;
    ASSERT_EQ(disk.Read(At("moves")).value_or(""), text);
  }
}

TEST_P(SpareSpaceTest, AnAgentThatStartsOnAFullDiskTakesItsSpareSpaceLater) {
  ASSERT_TRUE(agent::LocalDisk().Write(At("old"), std::string(200'000, 'x'), owner_).ok());
  Fill();
  agent::LocalDisk disk(At("spare"));
  ASSERT_FALSE(disk.WriteEvenIfFull(At("moves"), text_, owner_).ok());
  disk.RemoveAll(At("old"));
  ASSERT_EQ(disk.WriteEvenIfFull(At("volumes"), text_, owner_), absl::OkStatus());
  Fill();
  EXPECT_EQ(disk.WriteEvenIfFull(At("moves"), text_, owner_), absl::OkStatus());
}

TEST_P(SpareSpaceTest, AFileThatDoesNotFitLeavesTheSpareSpaceToOthers) {
  agent::LocalDisk disk(At("spare"));
  Fill();
  ASSERT_FALSE(disk.WriteEvenIfFull(At("volumes"), std::string(2 << 20, 'x'), owner_).ok());
  Fill();
  EXPECT_EQ(disk.WriteEvenIfFull(At("moves"), text_, owner_), absl::OkStatus());
}

INSTANTIATE_TEST_SUITE_P(, SpareSpaceTest, ::testing::Values("tmpfs", "ext4", "xfs"),
                         [](const auto& test) { return test.param; });

}  // namespace
}  // namespace keelson::testing
