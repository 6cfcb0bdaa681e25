// Starts, changes and stops this host's HAProxy. The process is the only state, and outlives the
// agent. Every function blocks. One thread at a time.
#pragma once

#include <optional>

#include "absl/time/time.h"
#include "cluster/drivers/haproxy/runtime.h"

namespace keelson::haproxy {

using Traffic = std::map<std::string, ServerStates>;  // By the route's name.

// The installed program could not take over from the running process, which keeps serving.
struct FailedUpdate {
  std::string program = {};  // Site::program
  std::string message = {};
  absl::Time retry_at = {};
};

// Without a backend, it stops the process and deletes `directory`.
// The caller keeps `failed_update` from one call to the next.
absl::StatusOr<Traffic> Apply(const Desired& desired, const std::string& directory,
                              std::optional<FailedUpdate>* failed_update);

}  // namespace keelson::haproxy
