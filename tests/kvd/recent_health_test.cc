#include "server/kvd/recent_health.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/fakes/fakes.h"

namespace keelson::server {
namespace {

class RecentHealthTest : public ::testing::Test {
 protected:
  void AddSlowSyncs(int count) {
    for (int i = 0; i < count; ++i) totals_.log_syncs.Add(std::chrono::milliseconds(200));
  }
  void PassMinutes(int count) { loop_.Pass(std::chrono::minutes(count)); }

  FakeLoop loop_;
  RecentHealth::Totals totals_;
  RecentHealth recent_{loop_, [this] { return totals_; }};
};

TEST_F(RecentHealthTest, SlowSyncsCountForTenMinutes) {
  AddSlowSyncs(5);
  PassMinutes(9);
  EXPECT_THAT(recent_.Text(), ::testing::HasSubstr("log_sync_seconds 0.256"));
  PassMinutes(1);
  EXPECT_THAT(recent_.Text(), ::testing::HasSubstr("log_sync_seconds 0.001"));
}

TEST_F(RecentHealthTest, OneSlowSyncOfAnIdleMemberDoesNotCount) {
  AddSlowSyncs(1);
  EXPECT_THAT(recent_.Text(), ::testing::HasSubstr("log_sync_seconds 0.001"));
}

TEST_F(RecentHealthTest, ElectionsCountForAnHour) {
  totals_.leader_changes = 12;
  PassMinutes(59);
  EXPECT_THAT(recent_.Text(), ::testing::HasSubstr("leader_changes 12\n"));
  PassMinutes(1);
  EXPECT_THAT(recent_.Text(), ::testing::HasSubstr("leader_changes 0\n"));
}

}  // namespace
}  // namespace keelson::server
