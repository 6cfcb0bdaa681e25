// Connects a resource by netlink. `drbdsetup connect` takes the secret only on its command line,
// which every user of the host can read.
#pragma once

#include <string>

#include "cluster/mirror/driver.h"

namespace keelson::drbd {

// Returns as soon as the kernel has started to connect.
absl::Status ConnectResource(const std::string& resource, const mirror::Peering& peering);

}  // namespace keelson::drbd
