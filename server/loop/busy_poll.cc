#include "server/loop/busy_poll.h"

#include <algorithm>

namespace keelson::server {
namespace {

// Longer than a poll: a wait includes the wake-ups that polling would spare.
constexpr Duration kShortWait = 4 * BusyPoll::kLongest;
// Four of five waits must be short, and more in a row than a round of heartbeats has.
constexpr int kLongWaitCounts = 4;
constexpr int kCloseEnough = 12;
constexpr int kClosest = 32;

// An event preempts others for a loop that sleeps, but not for one that has yielded. So long yields
// may take only one part in kRepayment of the time, after a first allowance.
constexpr Duration kLongYield = std::chrono::milliseconds(1);
constexpr int kRepayment = 10;
constexpr Duration kAllowance = std::chrono::milliseconds(200);
constexpr Duration kLongestPause = std::chrono::seconds(1);

}  // namespace

bool BusyPoll::IsWorthIt(Instant now) const {
  return closeness_ >= kCloseEnough && repaid_at_ <= now + kAllowance;
}

void BusyPoll::Waited(Duration took) {
  closeness_ = std::clamp(closeness_ + (took <= kShortWait ? 1 : -kLongWaitCounts), 0, kClosest);
  if (took > 10 * kShortWait) closeness_ = 0;
}

// A wake-up costs little compared with a long turn, and the member's other threads need the core.
void BusyPoll::Worked(Duration took) {
  if (took > kLongest) closeness_ = std::max(closeness_ - kClosest / 2, 0);
}

void BusyPoll::Yielded(Instant from, Instant until) {
  if (until - from < kLongYield) return;
  repaid_at_ = std::max(repaid_at_, from) + std::min((until - from) * kRepayment, kLongestPause);
}

}  // namespace keelson::server
