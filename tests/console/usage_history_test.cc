#include "cluster/drivers/engine/usage_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace keelson::engine {
namespace {

using testing::ElementsAre;
using Counters = std::vector<UsageCounters>;

TEST(UsageHistory, AServiceSumsItsOldNewAndRestartedContainers) {
  UsageHistory history;
  history.Add(Counters{{"old", "shop", "web", 900, 1}, {"restarted", "shop", "web", 500, 1}});
  history.Add(Counters{{"old", "shop", "web", 930, 1},
                       {"restarted", "shop", "web", 15, 2},
                       {"new", "shop", "web", 7.5, 4},
                       {"other", "blog", "web", 30, 8}});
  EXPECT_THAT(history.Of("shop"), ElementsAre(UsageSample{"web", 0, 1.75, 7}));
}

TEST(UsageHistory, AFailedMeasurementLeavesAGapAndNoPeak) {
  UsageHistory history;
  for (int period = 0; period < 5; ++period)
    history.Add(period == 2 ? std::nullopt
                            : std::optional(Counters{{"a", "shop", "web", 30.0 * period, 1}}));
  EXPECT_THAT(history.Of("shop"),
              ElementsAre(UsageSample{"web", 0, 1, 1}, UsageSample{"web", 90, 1, 1}));
}

TEST(UsageHistory, SamplesAreKeptForAnHour) {
  UsageHistory history;
  for (int period = 0; period < 500; ++period) history.Add(Counters{{"a", "shop", "web"}});
  EXPECT_EQ(history.Of("shop").back().age_seconds, 3570);
}

}  // namespace
}  // namespace keelson::engine
