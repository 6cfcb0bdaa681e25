#include "storage/mvcc/write_limiter.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <utility>

#include "base/check.h"

namespace keelson::storage {
namespace {

class WriteLimiter : public rocksdb::RateLimiter {
 public:
  using Priority = rocksdb::Env::IOPriority;

  explicit WriteLimiter(std::shared_ptr<rocksdb::SystemClock> clock) : clock_(std::move(clock)) {}

  void SetBytesPerSecond(int64_t rate) override {
    KEELSON_CHECK(rate > 0, "a rate is positive");
    rate_ = rate;
  }
  int64_t GetBytesPerSecond() const override { return rate_; }
  int64_t GetSingleBurstBytes() const override { return 1 + rate_ * kBurstMicros / kSecondMicros; }

  // Writers take turns. A compaction gets the smaller ones, because clients can wait for a flush.
  size_t RequestToken(size_t bytes, size_t alignment, Priority priority,
                      rocksdb::Statistics* statistics, OpType type) override {
    constexpr size_t kCompactionTurnBytes = 256 << 10;
    if (priority == rocksdb::Env::IO_LOW) bytes = std::min(bytes, kCompactionTurnBytes);
    return RateLimiter::RequestToken(bytes, alignment, priority, statistics, type);
  }

  using RateLimiter::Request;
  void Request(int64_t bytes, Priority, rocksdb::Statistics*) override {
    const auto now = static_cast<int64_t>(clock_->NowNanos() / 1000);  // NowMicros is wall time.
    std::unique_lock lock(mutex_);
    free_at_ = std::max(free_at_, now - kBurstMicros) + bytes * kSecondMicros / rate_;
    const int64_t wait = free_at_ - now;
    lock.unlock();
    if (wait > 0) clock_->SleepForMicroseconds(static_cast<int>(wait));
  }

  // Only RocksDB's own tools read these.
  int64_t GetTotalBytesThrough(Priority) const override { return 0; }
  int64_t GetTotalRequests(Priority) const override { return 0; }

 private:
  static constexpr int64_t kSecondMicros = 1'000'000;
  // A pause earns at most so much time, because a sync of the log waits behind a burst.
  static constexpr int64_t kBurstMicros = 10'000;

  const std::shared_ptr<rocksdb::SystemClock> clock_;
  std::atomic<int64_t> rate_ = 1;
  std::mutex mutex_;
  int64_t free_at_ = 0;  // under mutex_
};

}  // namespace

std::shared_ptr<rocksdb::RateLimiter> MakeWriteLimiter(
    int64_t bytes_per_second, std::shared_ptr<rocksdb::SystemClock> clock) {
  auto limiter = std::make_shared<WriteLimiter>(std::move(clock));
  limiter->SetBytesPerSecond(bytes_per_second);
  return limiter;
}

}  // namespace keelson::storage
