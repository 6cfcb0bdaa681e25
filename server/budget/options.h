// The thresholds of the budget. No flag sets them; tests make them small.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace keelson::server {

struct BudgetOptions {
  // The memory of all requests and unread responses.
  size_t memory_bytes = 128 << 20;
  // A connection may hold this much whatever the others hold.
  size_t small_bytes = 64 << 10;
  // A long read reserves its memory in steps of this size.
  size_t reserve_bytes = 1 << 20;
  // The connections that may complete a large request while they are over their share.
  size_t uploads = 8;
  // A connection that holds more than its share must move this much in this time.
  size_t min_progress_bytes = 256 << 10;
  std::chrono::milliseconds stall_timeout = std::chrono::seconds(3);
  // The memory of one connection's watchers. They last, so they have a limit of their own.
  size_t watch_bytes = 256 << 20;

  // The time for reads in one turn of the loop.
  uint64_t turn_nanos = 1'000'000;
  size_t read_threads = 1;
  // The cost of the writes that are in the log at once, if a commit is fast. See WriteWindow.
  uint64_t write_window = 1 << 20;
};

}  // namespace keelson::server
