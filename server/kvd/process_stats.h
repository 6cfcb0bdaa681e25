// What the kernel says of this process.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace keelson::server {

// 0 where the kernel does not tell.
struct ProcessStats {
  double cpu_seconds = 0;    // of all threads, user and system
  double start_seconds = 0;  // since the epoch
  uint64_t resident_bytes = 0;
  uint64_t virtual_bytes = 0;
  uint64_t max_virtual_bytes = 0;  // UINT64_MAX: no limit
  // Of all processes that share this one's network; in a container, of the container.
  uint64_t network_received_bytes = 0;
  uint64_t network_sent_bytes = 0;
  uint64_t open_fds = 0;
  uint64_t max_fds = 0;
};

// Reads /proc. Any thread.
ProcessStats ReadProcessStats();

// Whether a control group limits this process's processor time. `root` prefixes /proc and /sys.
bool HasCpuQuota(const std::string& root = "");

// The memory of the machine in bytes, or the lowest limit of this process's control group and its
// parents if that is less. UINT64_MAX if the kernel reports neither.
uint64_t MemoryLimit(const std::string& root = "");

// The arguments with which the process was started, its name first.
std::vector<std::string> ReadCommandLine();

}  // namespace keelson::server
