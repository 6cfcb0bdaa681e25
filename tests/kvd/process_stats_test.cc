#include "server/kvd/process_stats.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/harness/temp_dir.h"

namespace keelson::server {
namespace {

class CpuQuotaTest : public ::testing::Test {
 protected:
  void Write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = root_.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }

  keelson::testing::TempDir root_;
};

TEST_F(CpuQuotaTest, ALimitOfAParentGroupCounts) {
  EXPECT_FALSE(HasCpuQuota(root_.path()));
  Write("/proc/self/cgroup", "0::/system.slice/kvd.service\n");
  Write("/sys/fs/cgroup/system.slice/kvd.service/cpu.max", "max 100000\n");
  EXPECT_FALSE(HasCpuQuota(root_.path()));
  Write("/sys/fs/cgroup/system.slice/cpu.max", "50000 100000\n");
  EXPECT_TRUE(HasCpuQuota(root_.path()));
}

TEST_F(CpuQuotaTest, AContainerFindsItsLimitOfVersionOneAtTheRoot) {
  Write("/proc/self/cgroup", "4:cpu,cpuacct:/docker/1234\n");
  Write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  EXPECT_FALSE(HasCpuQuota(root_.path()));
  Write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "50000\n");
  EXPECT_TRUE(HasCpuQuota(root_.path()));
}

}  // namespace
}  // namespace keelson::server
