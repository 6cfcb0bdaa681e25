// Limits the rate at which flushes and compactions write.
//
// RocksDB 7.8 has such a limiter, but it can lose a wake-up between two writers, so that a flush
// waits forever. It also aborts if the rate falls during a request, and waits by the wall clock.
// Here, each request reserves the next free time and sleeps until then, so no thread wakes another.
#pragma once

#include <cstdint>
#include <memory>

#include "rocksdb/rate_limiter.h"
#include "rocksdb/system_clock.h"

namespace keelson::storage {

// Any thread may use the result. REQUIRES: bytes_per_second > 0.
std::shared_ptr<rocksdb::RateLimiter> MakeWriteLimiter(int64_t bytes_per_second,
                                                       std::shared_ptr<rocksdb::SystemClock> clock);

}  // namespace keelson::storage
