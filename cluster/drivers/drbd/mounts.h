// Finds the mounts of a DRBD device, and the containers that use it. Nothing here touches the
// device's file system, so all of it works while writes are suspended.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace keelson::drbd {

struct MountEntry {
  std::string root = {};  // The directory of the file system that is mounted.
  std::string mount_point = {};
};

// Returns the device's entries in the text of /proc/PID/mountinfo, oldest first.
std::vector<MountEntry> ParseMounts(const std::string& mountinfo, int64_t minor_number);

// Tells a container that has a volume of the device from one that only sees the host's mounts, as a
// monitoring tool with /:/host does.
bool HasVolume(const std::vector<MountEntry>& mounts);

// Returns "PID (NAME)" of another process outside containers that has a file of the device open,
// or its working directory there.
std::optional<std::string> FindHostProcessUsing(int64_t minor_number);

// Sends SIGKILL to all processes of the containers that have a volume of the device. A process that
// waits for a write stays until the write ends, but it never sees the result.
absl::Status KillContainers(int64_t minor_number);

}  // namespace keelson::drbd
