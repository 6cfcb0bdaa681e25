// Parses what DRBD 8.4 reports.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/mirror/driver.h"

namespace keelson::drbd {

// Returns the fields that /proc/drbd has for one device. `up` is false if the device is not listed,
// or has neither a disk, a peer nor the primary role.
absl::StatusOr<mirror::DeviceState> ParseStatus(const std::string& proc_drbd, int64_t minor_number);

// Returns the local and the peer's endpoint from the output of `drbdsetup show`, in the form that
// `drbdsetup disconnect` expects. Returns none if the resource is stand-alone.
std::vector<std::string> ParseEndpoints(const std::string& shown);

}  // namespace keelson::drbd
