// Of an exclusive service each container runs on one host at most, whatever happens.
//
// One that a host starts late, as an engine that hung does, may run until `kvagent net` has seen
// it.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/hosts/sim_host.h"

namespace keelson::sim {

class OneAtMost {
 public:
  // All outlive the world's events.
  OneAtMost(SimCluster& cluster, const Rules& rules,
            const std::vector<std::unique_ptr<SimHost>>& hosts);

 private:
  void Check();
  void CheckHost(const SimHost& host, std::map<std::string, std::string>* owners);

  SimCluster& cluster_;
  const Rules& rules_;
  const std::vector<std::unique_ptr<SimHost>>& hosts_;
  std::map<std::string, Instant> overdue_;  // since when, by host and container
};

}  // namespace keelson::sim
