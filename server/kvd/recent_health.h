// Metrics of the recent past. `kvctl doctor` reads a member only once, so a warning that it derived
// from the totals since the member's start would outlast its cause.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "server/seams/duration_histogram.h"
#include "server/seams/seams.h"

namespace keelson::server {

// Loop thread only.
class RecentHealth {
 public:
  struct Totals {
    DurationHistogram log_syncs = {};
    uint64_t leader_changes = 0;
  };

  // `loop` outlives it.
  RecentHealth(Loop& loop, std::function<Totals()> read);
  ~RecentHealth() { loop_.Cancel(timer_); }
  RecentHealth(const RecentHealth&) = delete;
  RecentHealth& operator=(const RecentHealth&) = delete;

  // In Prometheus' text format.
  std::string Text() const;

 private:
  void Sample();

  Loop& loop_;
  const std::function<Totals()> read_;
  std::deque<Totals> minutes_;  // The newest comes first.
  Loop::TimerId timer_ = 0;
};

}  // namespace keelson::server
