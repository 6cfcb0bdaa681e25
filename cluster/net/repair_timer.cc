#include "cluster/net/repair_timer.h"

#include <utility>

namespace keelson::net {
namespace {

constexpr std::chrono::seconds kRepairPeriod{30};
constexpr std::chrono::seconds kRepairRetryDelay{5};
// A change of the kernel's network is repaired at once, but not more often than this.
constexpr std::chrono::milliseconds kMinRepairInterval{400};

}  // namespace

RepairTimer::RepairTimer(asio::io_context& loop, std::function<void()> repair)
    : repair_(std::move(repair)), alarm_(loop, [this] { Start(); }) {}

void RepairTimer::RepairSoon() {
  if (std::exchange(requested_, true) || running_) return;
  const auto wait = finished_at_ + kMinRepairInterval - std::chrono::steady_clock::now();
  alarm_.SetIn(std::chrono::ceil<std::chrono::milliseconds>(wait));
}

void RepairTimer::OnStateApplied() {
  if (!requested_) alarm_.SetIn(kRepairPeriod);
}

void RepairTimer::Start() {
  if (stopped_ || std::exchange(running_, true)) return;
  requested_ = false;
  repair_();
}

void RepairTimer::OnFinished(Result result) {
  running_ = false;
  finished_at_ = std::chrono::steady_clock::now();
  alarm_.SetIn(result == Result::kRepaired ? kRepairPeriod : kRepairRetryDelay);
  if (std::exchange(requested_, false)) RepairSoon();
}

void RepairTimer::Stop() { stopped_ = true; }

}  // namespace keelson::net
