// The scheduler and records that it cannot read.
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson {
namespace {

class UnreadableTest : public ::testing::Test {
 protected:
  UnreadableTest() {
    cluster_.Host("h1");
    cluster_.Host("h2");
    cluster_.Up("shop", R"({"web":{"image":"a"}})");
    cluster_.Settle();
  }

  // As for a scheduler that starts after the record was written, and knows no earlier value.
  void Damage(const std::string& key) {
    cluster_.Delete(key);
    cluster_.PutUnreadable(key, "{");
  }

  const model::AppId shop_{"shop"};
  keelson::testing::ClusterMaker cluster_;
};

TEST_F(UnreadableTest, AnUnreadableDesiredStateDoesNotRemoveTheApplication) {
  Damage(model::DesiredStateKey(shop_));
  EXPECT_EQ(cluster_.Step(), 0u);
}

TEST_F(UnreadableTest, AnUnreadableAllocationGetsNoSecondContainerInItsSlot) {
  Damage(model::AllocationKey(cluster_.view().tasks().begin()->first));
  EXPECT_EQ(cluster_.Step(), 0u);
}

TEST_F(UnreadableTest, OtherApplicationsAreStillScheduled) {
  Damage(model::ReleaseKey(shop_, 1));
  cluster_.Up("blog", R"({"site":{"image":"a"}})");
  cluster_.Settle();
  EXPECT_THAT(cluster_.HostsOf("site"), ::testing::SizeIs(1));
  EXPECT_THAT(cluster_.HostsOf("web"), ::testing::SizeIs(1));
}

TEST_F(UnreadableTest, AHostWithUnreadableSettingsKeepsItsContainersAndGetsNoNewOne) {
  const std::vector<std::string> home = cluster_.HostsOf("web");
  Damage(model::SettingsKey(home[0]));
  cluster_.Up("blog", R"({"site":{"image":"a","deploy":{"replicas":4}}})");
  cluster_.Settle();
  EXPECT_EQ(cluster_.HostsOf("web"), home);
  EXPECT_THAT(cluster_.HostsOf("site"), ::testing::Each(::testing::Ne(home[0])));
}

}  // namespace
}  // namespace keelson
