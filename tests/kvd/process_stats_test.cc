#include "server/kvd/process_stats.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/harness/temp_dir.h"

namespace keelson::server {
namespace {

class ProcessLimitsTest : public ::testing::Test {
 protected:
  void Write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = root_.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }

  keelson::testing::TempDir root_;
};

TEST_F(ProcessLimitsTest, ALimitOfAParentGroupCounts) {
  EXPECT_FALSE(HasCpuQuota(root_.path()));
  Write("/proc/self/cgroup", "0::/system.slice/kvd.service\n");
  Write("/sys/fs/cgroup/system.slice/kvd.service/cpu.max", "max 100000\n");
  EXPECT_FALSE(HasCpuQuota(root_.path()));
  Write("/sys/fs/cgroup/system.slice/cpu.max", "50000 100000\n");
  EXPECT_TRUE(HasCpuQuota(root_.path()));
}

TEST_F(ProcessLimitsTest, AContainerFindsItsLimitOfVersionOneAtTheRoot) {
  Write("/proc/self/cgroup", "4:cpu,cpuacct:/docker/1234\n");
  Write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  EXPECT_FALSE(HasCpuQuota(root_.path()));
  Write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "50000\n");
  EXPECT_TRUE(HasCpuQuota(root_.path()));
}

TEST_F(ProcessLimitsTest, TheMemoryOfTheMachineCapsAHigherLimit) {
  EXPECT_EQ(MemoryLimit(root_.path()), UINT64_MAX);
  Write("/proc/meminfo", "MemTotal:        4096 kB\nMemFree:         1024 kB\n");
  Write("/proc/self/cgroup", "0::/\n");
  Write("/sys/fs/cgroup/memory.max", "8000000\n");
  EXPECT_EQ(MemoryLimit(root_.path()), 4u << 20);
}

TEST_F(ProcessLimitsTest, TheLowestMemoryLimitOfAGroupAndItsParentsCounts) {
  Write("/proc/self/cgroup", "0::/a/b/c\n");
  Write("/sys/fs/cgroup/a/b/c/memory.max", "max\n");
  Write("/sys/fs/cgroup/a/b/memory.max", "3000\n");
  Write("/sys/fs/cgroup/a/memory.max", "2000\n");
  EXPECT_EQ(MemoryLimit(root_.path()), 2000u);
  Write("/sys/fs/cgroup/a/b/c/memory.high", "1000\n");
  EXPECT_EQ(MemoryLimit(root_.path()), 1000u);
}

TEST_F(ProcessLimitsTest, InVersionOneOnlyTheGroupOfTheMemoryControllerCounts) {
  Write("/proc/self/cgroup", "5:memory:/docker/1234\n4:cpu,cpuacct:/other\n0::/\n");
  Write("/sys/fs/cgroup/memory/docker/1234/memory.limit_in_bytes", "9223372036854771712\n");
  Write("/sys/fs/cgroup/memory/other/memory.limit_in_bytes", "1000\n");
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "2000\n");
  EXPECT_EQ(MemoryLimit(root_.path()), 2000u);
}

}  // namespace
}  // namespace keelson::server
