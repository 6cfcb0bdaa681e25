#include "server/loop/busy_poll.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/harness/temp_dir.h"

namespace keelson::server {
namespace {

using namespace std::chrono_literals;

class BusyPollTest : public ::testing::Test {
 protected:
  // Returns how many of the waits would have been polled.
  int Wait(int times, Duration each) {
    int polled = 0;
    for (int i = 0; i < times; ++i) {
      polled += poll_.IsWorthIt(now_) ? 1 : 0;
      now_ = now_ + each;
      poll_.Waited(each);
    }
    return polled;
  }

  BusyPoll poll_;
  Instant now_;
};

TEST_F(BusyPollTest, RequestsThatFollowEachOtherCloselyArePolledForUntilTheyEnd) {
  EXPECT_GT(Wait(100, 100us), 80);
  EXPECT_EQ(Wait(100, 100ms), 1);
}

TEST_F(BusyPollTest, AnIdleLeaderOfSevenNeverPolls) {
  for (int beat = 0; beat < 100; ++beat) EXPECT_EQ(Wait(1, 100ms) + Wait(6, 50us), 0);
}

TEST_F(BusyPollTest, WritesWithPausesBetweenThemAreNotPolledFor) {
  for (int write = 0; write < 100; ++write) EXPECT_EQ(Wait(1, 2ms) + Wait(3, 100us), 0);
}

TEST_F(BusyPollTest, ANeighbourThatKeepsTheCoreCostsATenthOfTheTime) {
  Duration lost{};
  while (now_ < Instant() + 10s) {
    if (Wait(1, 100us) == 0) continue;
    poll_.Yielded(now_, now_ + 3ms);
    now_ = now_ + 3ms;
    lost += 3ms;
  }
  EXPECT_LT(lost, 1100ms);
  EXPECT_GT(Wait(1000, 100us), 500) << "the neighbour is gone";
}

class CpuQuotaTest : public ::testing::Test {
 protected:
  void Write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = root_.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }

  testing::TempDir root_;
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
