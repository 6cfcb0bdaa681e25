// Ports of this host that programs outside of the cluster listen on.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/model/host_records.h"

namespace keelson::agent {

// Identifies the listeners that belong to the cluster's own containers.
struct OwnContainers {
  std::set<std::string> ids = {};        // in the engine
  std::set<std::string> addresses = {};  // to which docker-proxy forwards connections
};

// One thread at a time.
class ForeignPorts {
 public:
  explicit ForeignPorts(std::string proc = "/proc") : proc_(std::move(proc)) {}

  // Returns the ports in ascending order. Reads little of /proc, unless a new listener has
  // appeared: then it lists the open files of every process.
  std::vector<model::HeldPort> Scan(const OwnContainers& own);

 private:
  // "nginx (process 812)"; none if it is the cluster's own.
  std::optional<std::string> HolderOf(int process, const OwnContainers& own) const;
  int64_t FirstEphemeralPort() const;

  const std::string proc_;
  // The process of each socket of the last scan; 0 stands for the kernel or an unknown process.
  std::map<std::string, int> processes_;
};

}  // namespace keelson::agent
