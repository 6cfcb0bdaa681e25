#include "cluster/drivers/engine/usage_history.h"

namespace keelson::engine {

void UsageHistory::Add(const std::optional<std::vector<UsageCounters>>& containers) {
  if (periods_.size() == kPeriods) periods_.pop_back();
  Period& period = periods_.emplace_front();
  auto before = std::exchange(cpu_seconds_, std::nullopt);
  if (!containers) return;
  cpu_seconds_.emplace();
  for (const UsageCounters& now : *containers) {
    cpu_seconds_->emplace(now.container, now.cpu_seconds);
    if (!before) continue;
    // The counter of a new or restarted container has begun at zero within this period.
    const double earlier = (*before)[now.container];
    UsageSample& sum = period[now.project][now.service];
    sum.cpus += (now.cpu_seconds - (earlier <= now.cpu_seconds ? earlier : 0)) /
                UsageSample::kPeriodSeconds;
    sum.memory += now.memory;
  }
}

std::vector<UsageSample> UsageHistory::Of(const std::string& project) const {
  std::vector<UsageSample> samples;
  int64_t age = 0;
  for (const Period& period : periods_) {
    if (const auto found = period.find(project); found != period.end()) {
      for (const auto& [service, sum] : found->second)
        samples.push_back({service, age, sum.cpus, sum.memory});
    }
    age += UsageSample::kPeriodSeconds;
  }
  return samples;
}

}  // namespace keelson::engine
