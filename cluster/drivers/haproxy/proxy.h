// Starts, changes and stops this host's HAProxy. The process is the only state, and outlives the
// agent. Every function blocks. One thread at a time.
#pragma once

#include "cluster/drivers/haproxy/runtime.h"

namespace keelson::haproxy {

using Traffic = std::map<std::string, ServerStates>;  // By the route's name.

// Without a backend, it stops the process and deletes `directory`.
absl::StatusOr<Traffic> Apply(const Desired& desired, const std::string& directory);

}  // namespace keelson::haproxy
