#include "kvctl/ui/snapshot_cache.h"

#include "absl/time/clock.h"

namespace keelson::kvctl::ui {

absl::StatusOr<SnapshotCache::Cached> SnapshotCache::Get() {
  constexpr absl::Duration kReusedFor = absl::Milliseconds(500);
  constexpr std::chrono::seconds kMaxWait(2);
  std::unique_lock lock(mutex_);
  if (!refreshing_ && absl::AbsDuration(absl::Now() - last_attempt_) > kReusedFor) {
    refreshing_ = true;
    worker_.Add([this] { Refresh(); });
  }
  const auto is_done = [this] { return !refreshing_; };
  if (last_.snapshot == nullptr) refreshed_.wait(lock, is_done);
  if (error_.ok()) refreshed_.wait_for(lock, kMaxWait, is_done);
  if (last_.snapshot == nullptr) return error_;
  Cached result = last_;
  if (refreshing_ || !error_.ok()) result.freshness.linearizable = false;
  if (result.freshness.age) *result.freshness.age += absl::Now() - last_read_;
  return result;
}

void SnapshotCache::Refresh() {
  const absl::Time began = absl::Now();
  const absl::StatusOr<client::Freshness> read = watch_.Refresh().Get();
  const std::lock_guard lock(mutex_);
  error_ = read.status();
  if (read.ok()) {
    last_ = {watch_.Snapshot(), *read};
    if (read->linearizable) last_.freshness.age = absl::ZeroDuration();
    last_read_ = began;
  } else if (!absl::IsUnavailable(error_) && !absl::IsDeadlineExceeded(error_) &&
             !absl::IsOutOfRange(error_)) {
    last_ = {};  // The user may have lost the permission to see it.
  }
  last_attempt_ = absl::Now();
  refreshing_ = false;
  refreshed_.notify_all();
}

}  // namespace keelson::kvctl::ui
