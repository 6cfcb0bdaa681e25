#include "server/kvd/recent_health.h"

#include <algorithm>
#include <utility>

#include "base/metrics_text.h"

namespace keelson::server {
namespace {

constexpr size_t kRecentSyncMinutes = 10;
constexpr size_t kRecentElectionMinutes = 60;

// Returns the upper bound of the bucket that has the 99th percentile of the syncs in between.
double SyncPercentileBetween(const DurationHistogram& before, const DurationHistogram& now) {
  // An idle member syncs so rarely that a single slow sync would exceed 1 %.
  constexpr uint64_t kMinOutliers = 2;
  const uint64_t outliers = std::max((now.count() - before.count()) / 100, kMinOutliers);
  uint64_t slower = 0;
  for (size_t i = DurationHistogram::kBounds; i > 0; --i) {
    slower += now.buckets()[i] - before.buckets()[i];
    if (slower > outliers) return DurationHistogram::BoundSeconds(i);
  }
  return DurationHistogram::BoundSeconds(0);
}

}  // namespace

RecentHealth::RecentHealth(Loop& loop, std::function<Totals()> read)
    : loop_(loop), read_(std::move(read)) {
  Sample();
}

void RecentHealth::Sample() {
  minutes_.push_front(read_());
  if (minutes_.size() > kRecentElectionMinutes) minutes_.pop_back();
  timer_ = loop_.After(std::chrono::minutes(1), [this] { Sample(); });
}

std::string RecentHealth::Text() const {
  const Totals now = read_();
  const Totals& before = minutes_[std::min(minutes_.size(), kRecentSyncMinutes) - 1];
  MetricsPage page;
  page.Gauge("keelson_recent_log_sync_seconds",
             SyncPercentileBetween(before.log_syncs, now.log_syncs));
  page.Gauge("keelson_recent_leader_changes", now.leader_changes - minutes_.back().leader_changes);
  return page.Take();
}

}  // namespace keelson::server
