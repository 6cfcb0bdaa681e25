// The seam through which an agent measures its host without the engine's help.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/agent/network/host_subnet.h"

namespace keelson::agent {

struct DiskSpace {
  int64_t bytes = 0;
  int64_t free_bytes = 0;
  int64_t inodes = 0;  // 0 on a file system that has no fixed number of them
  int64_t free_inodes = 0;
  int64_t reserved_bytes = 0;  // neither used nor counted as free
};

struct PingTarget {
  std::string address = {};
  int64_t mtu = 0;  // the size of the largest packet that must arrive
};

enum class PingResult { kNoResponse, kOnlySmallPackets, kOk };

// kBlocked: the name server responds to the host, but not to the probe target.
enum class DnsResult { kNoResponse, kBlocked, kOk };

// The engine's id of the container of each process, by process id.
using Processes = std::map<int, std::string>;

inline std::set<std::string> ContainersOf(const Processes& processes) {
  std::set<std::string> containers;
  for (const auto& [process, container] : processes) containers.insert(container);
  return containers;
}

// Any thread. Every function may block.
class Sensors {
 public:
  virtual ~Sensors() = default;

  virtual Processes ProcessesOf(const std::set<std::string>& containers) = 0;

  // Sends SIGKILL to those of `processes` that are still in their containers, and returns them.
  virtual Processes Kill(const Processes& processes) = 0;

  // Describes the file system that contains `path`.
  virtual absl::StatusOr<DiskSpace> SpaceAt(const std::string& path) = 0;

  // Sends a small and a large ping to each target, and returns one result for each.
  virtual absl::StatusOr<std::vector<PingResult>> Ping(const std::vector<PingTarget>& targets) = 0;

  // Attaches a network namespace with the subnet's probe address to the containers' bridge, so that
  // a ping takes the same path as a packet for a container. Replaces an earlier one.
  virtual absl::Status CreateProbeTarget(const HostSubnet& subnet, int64_t mtu) = 0;

  // Sends a query from the probe target to the host's name server. An error means that the query
  // could not be made.
  virtual absl::StatusOr<DnsResult> QueryDns(const HostSubnet& subnet) = 0;
};

}  // namespace keelson::agent
