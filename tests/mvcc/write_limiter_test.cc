#include "storage/mvcc/write_limiter.h"

#include <gtest/gtest.h>

#include <functional>
#include <utility>

namespace keelson::storage {
namespace {

class SteppedClock : public rocksdb::SystemClockWrapper {
 public:
  SteppedClock() : SystemClockWrapper(Default()) {}
  const char* Name() const override { return "SteppedClock"; }
  uint64_t NowNanos() override { return 1000 * micros; }
  void SleepForMicroseconds(int duration) override {
    micros += duration;
    if (const auto other = std::exchange(before_waking, nullptr)) other();
  }

  uint64_t micros = 0;
  std::function<void()> before_waking;
};

class WriteLimiterTest : public ::testing::Test {
 protected:
  // A byte takes a microsecond.
  static constexpr int64_t kRate = 1'000'000;

  void Write(size_t bytes, rocksdb::Env::IOPriority priority = rocksdb::Env::IO_HIGH) {
    while (bytes > 0)
      bytes -=
          limiter_->RequestToken(bytes, 0, priority, nullptr, rocksdb::RateLimiter::OpType::kWrite);
  }

  const std::shared_ptr<SteppedClock> clock_ = std::make_shared<SteppedClock>();
  const std::shared_ptr<rocksdb::RateLimiter> limiter_ = MakeWriteLimiter(kRate, clock_);
};

TEST_F(WriteLimiterTest, ALongPauseEarnsOnlyOneBurst) {
  clock_->micros = 60'000'000;
  Write(1'010'000);
  EXPECT_EQ(clock_->micros, 61'000'000);
}

TEST_F(WriteLimiterTest, AFlushDoesNotDependOnACompactionThatWakesLate) {
  clock_->before_waking = [this] { Write(50'000); };
  Write(5'000, rocksdb::Env::IO_LOW);
  EXPECT_EQ(clock_->micros, 55'000);
}

TEST_F(WriteLimiterTest, ARequestThatWasSizedBeforeTheRateFellIsServedAtTheNewRate) {
  const int64_t bytes = limiter_->GetSingleBurstBytes();
  limiter_->SetBytesPerSecond(kRate / 8);
  limiter_->Request(bytes, rocksdb::Env::IO_LOW, nullptr);
  EXPECT_EQ(clock_->micros, 8 * bytes);
}

}  // namespace
}  // namespace keelson::storage
