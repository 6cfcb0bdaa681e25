#include "server/loop/busy_poll.h"

#include <gtest/gtest.h>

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

TEST_F(BusyPollTest, ALoopThatWorksOnLargeBatchesDoesNotPoll) {
  for (int batch = 0; batch < 100; ++batch) {
    EXPECT_EQ(Wait(10, 50us), 0);
    poll_.Worked(1ms);
  }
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

}  // namespace
}  // namespace keelson::server
