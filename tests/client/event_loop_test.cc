#include "client/keelson/event_loop.h"

#include <memory>
#include <optional>
#include <thread>

#include "base/await.h"
#include "client/keelson/internal/timer_thread.h"
#include "gtest/gtest.h"
#include "tests/client/fake_scheduler.h"

namespace keelson::client {
namespace {

class EventLoopTest : public ::testing::Test {
 protected:
  const std::shared_ptr<testing::FakeScheduler> clock_ = std::make_shared<testing::FakeScheduler>();
  const EventLoop loop_{clock_};
};

Future<int> DoubleAfterASecond(EventLoop loop, Future<int> input) {
  KEELSON_AWAIT_OK(loop.Sleep(absl::Seconds(1)));
  KEELSON_AWAIT_VALUE(number, std::move(input));
  co_return 2 * number;
}

TEST_F(EventLoopTest, ASleepEndsWhenItsDelayHasPassed) {
  auto sleep = loop_.Sleep(absl::Seconds(2));
  clock_->Advance(absl::Milliseconds(1999));
  EXPECT_FALSE(sleep.IsReady());
  clock_->Advance(absl::Milliseconds(1));
  EXPECT_TRUE(sleep.Get(absl::ZeroDuration()).ok());
}

TEST_F(EventLoopTest, CancellingACoroutineEndsItsSleepAndDropsTheTimer) {
  auto doubled = DoubleAfterASecond(loop_, Promise<int>(loop_).GetFuture());
  doubled.Cancel();
  clock_->RunReady();
  EXPECT_TRUE(absl::IsCancelled(doubled.Get(absl::ZeroDuration()).status()));
  EXPECT_EQ(clock_->pending(), 0);
}

TEST_F(EventLoopTest, APromiseDeliversItsFirstResultInALaterTurn) {
  const Promise<int> promise(loop_);
  std::optional<int> delivered;
  promise.GetFuture().Then([&delivered](const absl::StatusOr<int>& got) { delivered = *got; });
  promise.Set(1);
  promise.Set(2);
  EXPECT_EQ(delivered, std::nullopt);
  clock_->RunReady();
  EXPECT_EQ(delivered, 1);
}

TEST_F(EventLoopTest, AnAwaitedErrorEndsTheCoroutine) {
  const Promise<int> input(loop_);
  auto doubled = DoubleAfterASecond(loop_, input.GetFuture());
  input.Set(absl::NotFoundError("no number"));
  clock_->Advance(absl::Seconds(1));
  EXPECT_EQ(doubled.Get(absl::ZeroDuration()).status(), absl::NotFoundError("no number"));
}

TEST(PromiseTest, AnotherThreadCompletesTheFuture) {
  const EventLoop loop(std::make_shared<internal::TimerThread>());
  const Promise<int> promise(loop);
  std::thread other([promise] { promise.Set(7); });
  EXPECT_EQ(promise.GetFuture().Get().value_or(0), 7);
  other.join();
}

}  // namespace
}  // namespace keelson::client
