// The contents of volumes, and the transfers that stand in for rsync. Each running container
// appends to its volumes all the time, and must find there every write that any container has made.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/hosts/sim_host.h"

namespace keelson::sim {

class MovedData {
 public:
  // All outlive the world's events. REQUIRES: no agent has started.
  MovedData(SimCluster& cluster, const Rules& rules,
            const std::vector<std::unique_ptr<SimHost>>& hosts);

 private:
  class Transfers;

  void Write();
  // The number of writes in the host's copy, or null if it has none.
  int64_t* ContentOf(const SimHost& host, const std::string& volume);

  SimCluster& cluster_;
  const Rules& rules_;
  const std::vector<std::unique_ptr<SimHost>>& hosts_;
  std::map<std::string, int64_t> written_;                         // By volume.
  std::map<std::pair<std::string, std::string>, int64_t> copies_;  // By host and time of creation.
  std::map<std::string, agent::Moves*> agents_;                    // Each host's latest one.
};

}  // namespace keelson::sim
