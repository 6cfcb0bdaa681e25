// The wall time that a leader writes into its entries.
//
// The time of revisions never goes back, so one clock that is years ahead would stop it for years.
// Members therefore report their clocks to each other. A member uses its own clock unless a
// majority of the voters is more than kTolerance behind it, or ahead of it. It then uses the
// nearest clock of that majority. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "raft/core.h"
#include "server/seams/seams.h"

namespace keelson::server {

class ClusterClock {
 public:
  static constexpr Duration kReportEvery = std::chrono::seconds(5);
  static constexpr int64_t kToleranceMs = 10'000;

  // `loop` outlives the clock.
  explicit ClusterClock(const Loop* loop) : loop_(loop) {}

  void OnReport(raft::NodeId peer, int64_t wall_ms);
  // Compares the reports of `voters`. Call it at every tick.
  void Update(const raft::NodeSet& voters);

  // Returns true once for each round of reports that this member is to send.
  bool TakeReportDue();
  void ReportSoon() { report_due_ = {INT64_MIN}; }

  // Milliseconds since 1970; at least 1.
  int64_t NowMs() const;
  // NowMs as the encoded field LogEntry.time_ms, which is the first field of an entry. It is valid
  // until the next call.
  const std::string& EncodedNow() const;

 private:
  int64_t MonotonicMs() const { return loop_->Now().nanos / 1'000'000; }

  const Loop* loop_;
  // All offsets are a wall time minus this member's monotonic time.
  std::map<raft::NodeId, int64_t> offsets_;
  bool has_majority_ = false;
  int64_t low_ = 0;   // The offsets of a majority are at least this one.
  int64_t high_ = 0;  // The offsets of a majority are at most this one.
  Instant report_due_{INT64_MIN};
  mutable int64_t encoded_ms_ = 0;
  mutable std::string encoded_;
};

// Returns the time of an encoded entry, or 0 if it has none.
int64_t DecodeEntryTime(std::string_view entry);

// Returns the encoded entry with this time. Copies it only if it has no time or another one.
std::shared_ptr<const std::string> WithEntryTime(std::shared_ptr<const std::string> entry,
                                                 std::string_view encoded_time);

}  // namespace keelson::server
