// What a container's processes use together, from the kernel's control groups.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"

namespace keelson::engine {

struct GroupUse {
  int64_t memory = 0;            // bytes, without files that can be read again
  absl::Duration cpu_time = {};  // since the container's start
};

// `process` is one of the container's. None if it is gone. Both versions of control groups; reads a
// few small files.
std::optional<GroupUse> UseOf(int64_t process, const std::string& proc = "/proc",
                              const std::string& groups = "/sys/fs/cgroup");

}  // namespace keelson::engine
