#include "cluster/agent/monitors/usage_meter.h"

#include <filesystem>
#include <fstream>

#include "gtest/gtest.h"
#include "tests/harness/temp_dir.h"

namespace keelson {
namespace {

constexpr int64_t kMebibyte = 1 << 20;

class UsageMeterTest : public ::testing::Test {
 protected:
  // Half a minute later.
  agent::Usage Measure(int64_t memory, double cpus) {
    constexpr absl::Duration kPause = absl::Seconds(30);
    now_ += kPause;
    cpu_time_ += cpus * kPause;
    return meter_.Update({{id_, {.memory = memory, .cpu_time = cpu_time_}}}, now_).at(id_);
  }

  const model::AllocationId id_{"a"};
  agent::UsageMeter meter_;
  absl::Duration now_ = {};
  absl::Duration cpu_time_ = {};
};

TEST_F(UsageMeterTest, SmallChangesAreNotReported) {
  EXPECT_EQ(Measure(100 * kMebibyte, 0).memory, 104 * kMebibyte);
  EXPECT_EQ(Measure(125 * kMebibyte, 0).memory, 104 * kMebibyte);
  EXPECT_EQ(Measure(80 * kMebibyte, 0).memory, 104 * kMebibyte);
  EXPECT_EQ(Measure(300 * kMebibyte, 0).memory, 320 * kMebibyte);
}

TEST_F(UsageMeterTest, ASmallProgramUsesSomething) {
  EXPECT_EQ(Measure(300'000, 0).memory, kMebibyte);
}

TEST_F(UsageMeterTest, CpusAreReportedAsTheMeanOfMinutes) {
  Measure(1, 0);
  EXPECT_EQ(Measure(1, 0.1).cpus, 0);
  for (int i = 0; i < 20; ++i) Measure(1, 1);
  EXPECT_NEAR(Measure(1, 1).cpus, 1, 0.3);
  EXPECT_NEAR(Measure(1, 0).cpus, 1, 0.3);
}

class GroupUseTest : public ::testing::Test {
 protected:
  void Write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = directory_.path() + "/" + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }
  std::optional<engine::GroupUse> Read() {
    return engine::UseOf(7, directory_.path(), directory_.path() + "/groups");
  }
  const testing::TempDir directory_;
};

TEST_F(GroupUseTest, ItIsReadFromGroupsOfVersionTwo) {
  Write("7/cgroup", "0::/docker/a\n");
  Write("groups/docker/a/memory.current", "5000\n");
  Write("groups/docker/a/memory.stat", "anon 3000\ninactive_file 1500\n");
  Write("groups/docker/a/cpu.stat", "usage_usec 2000000\nuser_usec 1\n");
  ASSERT_TRUE(Read());
  EXPECT_EQ(Read()->memory, 3500);
  EXPECT_EQ(Read()->cpu_time, absl::Seconds(2));
}

TEST_F(GroupUseTest, ItIsReadFromGroupsOfVersionOne) {
  Write("7/cgroup", "5:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n0::/docker/a\n");
  Write("groups/memory/docker/a/memory.usage_in_bytes", "5000\n");
  Write("groups/memory/docker/a/memory.stat", "cache 9\ntotal_inactive_file 1000\n");
  Write("groups/cpuacct/docker/a/cpuacct.usage", "3000000000\n");
  ASSERT_TRUE(Read());
  EXPECT_EQ(Read()->memory, 4000);
  EXPECT_EQ(Read()->cpu_time, absl::Seconds(3));
}

TEST_F(GroupUseTest, AProcessThatIsGoneUsesNothing) { EXPECT_FALSE(Read()); }

}  // namespace
}  // namespace keelson
