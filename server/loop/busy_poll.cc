#include "server/loop/busy_poll.h"

#include <algorithm>
#include <fstream>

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

// Without a limit the file begins with "max" (version 2) or -1 (version 1).
bool LimitsGroupOrParent(const std::string& mount, std::string group, const char* file) {
  for (;; group.resize(group.rfind('/'))) {
    int64_t quota = 0;
    if (std::ifstream(mount + group + file) >> quota && quota > 0) return true;
    if (group.empty()) return false;
  }
}

}  // namespace

bool BusyPoll::IsWorthIt(Instant now) const {
  return closeness_ >= kCloseEnough && repaid_at_ <= now + kAllowance;
}

void BusyPoll::Waited(Duration took) {
  closeness_ = std::clamp(closeness_ + (took <= kShortWait ? 1 : -kLongWaitCounts), 0, kClosest);
  if (took > 10 * kShortWait) closeness_ = 0;
}

void BusyPoll::Yielded(Instant from, Instant until) {
  if (until - from < kLongYield) return;
  repaid_at_ = std::max(repaid_at_, from) + std::min((until - from) * kRepayment, kLongestPause);
}

bool HasCpuQuota(const std::string& root) {
  const std::string mount = root + "/sys/fs/cgroup";
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const std::string group = line.substr(std::min(line.find('/'), line.size()));
    if (LimitsGroupOrParent(mount, group, "/cpu.max")) return true;
    if (LimitsGroupOrParent(mount + "/cpu", group, "/cpu.cfs_quota_us")) return true;
  }
  return false;
}

}  // namespace keelson::server
