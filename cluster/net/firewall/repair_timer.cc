#include "cluster/net/firewall/repair_timer.h"

#include <utility>

namespace keelson::net {
namespace {

constexpr std::chrono::seconds kRepairPeriod{30};
constexpr std::chrono::seconds kRepairRetryDelay{5};
// A change of the kernel's network is repaired at once, but not more often than this.
constexpr std::chrono::milliseconds kMinRepairInterval{400};

}  // namespace

RepairTimer::RepairTimer(asio::io_context& loop, std::function<void(Scope)> repair)
    : repair_(std::move(repair)),
      alarm_(loop, [this] { Start(); }),
      period_(loop, [this] { RepairSoon(Scope::kEverything); }) {
  period_.SetIn(kRepairPeriod);
}

void RepairTimer::RepairSoon(Scope scope) {
  if (scope == Scope::kEverything) scope_ = scope;
  if (std::exchange(requested_, true) || running_) return;
  const auto wait = finished_at_ + kMinRepairInterval - std::chrono::steady_clock::now();
  alarm_.SetIn(std::chrono::ceil<std::chrono::milliseconds>(wait));
}

void RepairTimer::Start() {
  if (stopped_ || std::exchange(running_, true)) return;
  requested_ = false;
  if (scope_ == Scope::kEverything) period_.SetIn(kRepairPeriod);
  repair_(std::exchange(scope_, Scope::kThisHost));
}

void RepairTimer::OnFinished(Result result) {
  running_ = false;
  finished_at_ = std::chrono::steady_clock::now();
  if (result == Result::kProblemsLeft) alarm_.SetIn(kRepairRetryDelay);
  if (std::exchange(requested_, false)) RepairSoon(scope_);
}

void RepairTimer::Stop() { stopped_ = true; }

}  // namespace keelson::net
