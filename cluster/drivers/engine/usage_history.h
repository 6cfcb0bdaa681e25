// The CPU and memory usage of one host's services over the last hour.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/drivers/engine/container_reports.h"

namespace keelson::engine {

// One thread at a time.
class UsageHistory {
 public:
  static constexpr size_t kPeriods = 3600 / UsageSample::kPeriodSeconds;

  // Ends a period with the counters of all running containers. If they could not be read, this
  // period and the next one have no samples.
  void Add(const std::optional<std::vector<UsageCounters>>& containers);
  std::vector<UsageSample> Of(const std::string& project) const;

 private:
  using Period =
      std::map<std::string, std::map<std::string, UsageSample>>;  // by project and service

  std::deque<Period> periods_;                                // the newest first
  std::optional<std::map<std::string, double>> cpu_seconds_;  // by container, from the last Add
};

}  // namespace keelson::engine
