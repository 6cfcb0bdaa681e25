// Rounds the memory and CPU usage of containers, because each change is written to the store.
#pragma once

#include <cstdint>
#include <map>

#include "cluster/drivers/engine/group_use.h"
#include "cluster/model/ids.h"

namespace keelson::agent {

struct Usage {
  int64_t memory = 0;
  double cpus = 0;
  friend bool operator==(const Usage&, const Usage&) = default;
};

class UsageMeter {
 public:
  using Measured = std::map<model::AllocationId, engine::GroupUse>;

  // Returns the usage to report. A number changes only if it is far from the measurement.
  const std::map<model::AllocationId, Usage>& Update(const Measured& measured, absl::Duration now);

 private:
  struct Sample {
    absl::Duration at = {};
    absl::Duration cpu_time = {};
    double cpus = 0;  // a moving average over the last minutes
  };

  std::map<model::AllocationId, Sample> samples_;
  std::map<model::AllocationId, Usage> reported_;
};

}  // namespace keelson::agent
