// The usage of a whole host and the sizes of its volumes. An agent measures them only on request,
// and never writes them to the store.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace keelson::api {

struct HostUsage {
  struct Space {  // in bytes
    int64_t used = 0;
    int64_t available = 0;
  };
  double cpu_share = 0;  // 1 if all CPUs are busy
  Space memory = {};
  std::map<std::string, Space> disks = {};  // by the directory of the engine or the agent
};

struct VolumeSize {
  absl::StatusOr<int64_t> bytes = 0;
  int64_t age_seconds = 0;
};

// By name. A volume is absent until its first measurement has ended.
using VolumeSizes = std::map<std::string, VolumeSize>;

// Any thread. The functions block briefly.
struct UsageHandler {
  std::function<absl::StatusOr<HostUsage>()> host = {};
  std::function<std::optional<VolumeSize>(const std::string& name)> volume = {};
};

}  // namespace keelson::api
