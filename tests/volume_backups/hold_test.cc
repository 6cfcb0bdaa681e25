
#include "tests/cluster/containers_fixture.h"

namespace keelson::backup {
namespace {

class HoldTest : public testing::ContainersFixture {
 protected:
  HoldTest() {
    Want({web_});
    containers_->Hold(web_.id, [this] { overruled_ = true; });
    Run(absl::Seconds(5));
  }

  model::Allocation web_ = Web("a", R"({"image":"nginx"})");
  bool overruled_ = false;
};

TEST_F(HoldTest, TheStatusOfAHeldContainerNamesTheBackup) {
  EXPECT_EQ(states_["a"].message, "a backup is in progress");
  containers_->Release(web_.id);
  Run(absl::Minutes(1));
  EXPECT_EQ(states_["a"].message, "");
}

TEST_F(HoldTest, AContainerThatCannotStartAgainIsRemovedWithoutItsRetryDelay) {
  engine_.FailNext("POST /containers/" + engine_.Find(kWeb)->id + "/start",
                   {500, R"({"message":"no space left on device"})"});
  containers_->Release(web_.id);
  Run();
  ASSERT_EQ(engine_.Find(kWeb)->status, "exited");
  Want({});
  EXPECT_EQ(engine_.size(), 0u);
}

TEST_F(HoldTest, AHeldContainerStaysStoppedUntilItsReleaseAndNeverFails) {
  Want({web_});
  EXPECT_EQ(engine_.Find(kWeb)->status, "exited");
  containers_->Release(web_.id);
  Run();
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
  EXPECT_FALSE(overruled_ || phases_.contains(model::Phase::kFailed) ||
               phases_.contains(model::Phase::kComplete));
}

TEST_F(HoldTest, AReleaseDoesNotStartWhatTheStoreHasStoppedMeanwhile) {
  web_.stopped = true;
  Want({web_});
  EXPECT_TRUE(overruled_);
  containers_->Release(web_.id);
  Run();
  EXPECT_EQ(engine_.Find(kWeb)->status, "exited");
}

}  // namespace

}  // namespace keelson::backup
