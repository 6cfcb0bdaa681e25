#include "cluster/agent/background.h"

#include <memory>

#include "gtest/gtest.h"
#include "tests/cluster/fake_host.h"

namespace keelson {
namespace {

class BackgroundTest : public ::testing::Test {
 protected:
  // The frame holds a reference to `ticks` for as long as it exists.
  agent::Background Tick(std::shared_ptr<int> ticks) {
    while (true) {
      ++*ticks;
      if (*ticks == destroy_scope_at_) scope_.reset();
      KEELSON_AWAIT(host_.loop.Sleep(absl::Seconds(1)));
    }
  }

  testing::FakeHost host_;
  const std::shared_ptr<int> ticks_ = std::make_shared<int>(0);
  int destroy_scope_at_ = -1;
  std::unique_ptr<agent::Scope> scope_ = std::make_unique<agent::Scope>();
};

TEST_F(BackgroundTest, ACoroutineRunsUntilItsScopeIsDestroyed) {
  scope_->Spawn(Tick(ticks_));
  EXPECT_EQ(*ticks_, 1);
  host_.Advance(absl::Seconds(2));
  EXPECT_EQ(*ticks_, 3);
  scope_.reset();
  EXPECT_EQ(ticks_.use_count(), 1) << "the frame is freed";
  host_.Advance(absl::Seconds(2));
  EXPECT_EQ(*ticks_, 3);
}

TEST_F(BackgroundTest, ACoroutineThatDestroysItsOwnScopeEndsAtItsNextWait) {
  destroy_scope_at_ = 2;
  scope_->Spawn(Tick(ticks_));
  host_.Advance(absl::Seconds(5));
  EXPECT_EQ(*ticks_, 2);
  EXPECT_EQ(ticks_.use_count(), 1) << "the frame is freed";
}

}  // namespace
}  // namespace keelson
