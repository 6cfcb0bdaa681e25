#include "cluster/agent/leader/failover_limiter.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace keelson::agent {

void FailoverLimiter::OnStoreLeaderChange(Instant now) {
  // A live host renews its lease within this time.
  constexpr absl::Duration kLease = absl::Seconds(10);
  grace_until_ = now + kLease;
}

void FailoverLimiter::Update(const std::set<std::string>& lost, size_t hosts, Instant now) {
  // The minimum lets a small cluster fail over at once.
  constexpr double kMinPerMinute = 3;
  constexpr double kShare = 0.1;
  KEELSON_CHECK(now >= refilled_at_, "the clock is monotonic");
  hosts_ = hosts;
  per_minute_ = std::max(kMinPerMinute, kShare * static_cast<double>(hosts));
  const double grown = per_minute_ * absl::FDivDuration(now - refilled_at_, absl::Minutes(1));
  tokens_ = std::min(per_minute_, tokens_ + grown);
  refilled_at_ = now;
  std::erase_if(released_, [&lost](const std::string& host) { return !lost.contains(host); });
  delayed_.clear();
  for (const std::string& host : lost) {
    if (released_.contains(host)) continue;
    if (now >= grace_until_ && tokens_ >= 1) {
      tokens_ -= 1;
      released_.insert(host);
    } else {
      delayed_.insert(host);
    }
  }
}

std::string FailoverLimiter::Reason(Instant now) const {
  if (now < grace_until_) return "the store has just elected a new leader";
  return absl::StrCat(released_.size() + delayed_.size(), " of ", hosts_, " hosts are lost");
}

absl::Duration FailoverLimiter::TimeToNext(Instant now) const {
  if (delayed_.empty()) return absl::InfiniteDuration();
  const absl::Duration turn = absl::Minutes(1) * (std::max(0.0, 1 - tokens_) / per_minute_);
  // A delay that rounds to zero would never add the missing fraction of a token.
  return std::max({grace_until_ - now, turn, absl::Milliseconds(1)});
}

}  // namespace keelson::agent
