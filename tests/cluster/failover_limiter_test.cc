#include "cluster/agent/leader/failover_limiter.h"

#include "absl/strings/str_format.h"
#include "gtest/gtest.h"

namespace keelson {
namespace {
constexpr absl::Duration kStart = absl::Hours(1);

std::set<std::string> Hosts(int count) {
  std::set<std::string> hosts;
  for (int i = 0; i < count; ++i) hosts.insert(absl::StrFormat("h%04d", i));
  return hosts;
}

TEST(FailoverLimiterTest, SmallClusterReplacesALostHostAtOnce) {
  for (const size_t all : {2, 3, 4}) {
    agent::FailoverLimiter limiter;
    limiter.Update({}, all, kStart);
    limiter.Update({"h1"}, all, kStart + absl::Seconds(1));
    EXPECT_TRUE(limiter.delayed().empty()) << all << " hosts";
    EXPECT_EQ(limiter.TimeToNext(kStart), absl::InfiniteDuration());
  }
}

TEST(FailoverLimiterTest, OfManyHostsATenthIsReplacedEachMinute) {
  agent::FailoverLimiter limiter;
  limiter.Update(Hosts(300), 1000, kStart);
  EXPECT_EQ(limiter.delayed().size(), 200);
  limiter.Update(Hosts(300), 1000, kStart + absl::Seconds(30));
  EXPECT_NEAR(static_cast<double>(limiter.delayed().size()), 150, 1);
  EXPECT_LT(limiter.TimeToNext(kStart + absl::Seconds(30)), absl::Seconds(1));
  limiter.Update(Hosts(300), 1000, kStart + absl::Minutes(3));
  EXPECT_NEAR(static_cast<double>(limiter.delayed().size()), 50, 1)
      << "what was saved up is limited";
}

TEST(FailoverLimiterTest, HostThatComesBackNoLongerWaits) {
  agent::FailoverLimiter limiter;
  limiter.Update(Hosts(300), 1000, kStart);
  ASSERT_TRUE(limiter.delayed().contains("h0299"));
  limiter.Update(Hosts(299), 1000, kStart);
  EXPECT_FALSE(limiter.delayed().contains("h0299"));
}

TEST(FailoverLimiterTest, NothingIsReplacedWhileTheStoreHasJustGotALeader) {
  agent::FailoverLimiter limiter;
  limiter.OnStoreLeaderChange(kStart);
  limiter.Update({"h1"}, 4, kStart + absl::Seconds(1));
  EXPECT_EQ(limiter.delayed().size(), 1);
  EXPECT_EQ(limiter.TimeToNext(kStart + absl::Seconds(1)), absl::Seconds(9));
  limiter.Update({"h1"}, 4, kStart + absl::Seconds(10));
  EXPECT_TRUE(limiter.delayed().empty());
}

TEST(FailoverLimiterTest, TheNextMomentIsNeverNow) {
  for (size_t all = 8; all < 200; ++all) {
    agent::FailoverLimiter limiter;
    absl::Duration now = kStart + absl::Nanoseconds(all);
    for (int round = 0; round < 20; ++round) {
      limiter.Update(Hosts(static_cast<int>(all)), all, now);
      ASSERT_GE(limiter.TimeToNext(now), absl::Nanoseconds(1)) << all << " hosts, round " << round;
      now += limiter.TimeToNext(now);
    }
  }
}

}  // namespace
}  // namespace keelson
