// The leases of the state machine, for the protocols that build sessions and TTLs on them.
#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace keelson::server {

// Both act in the open request of the batch that is being applied.
struct Leases {
  // Fails if the id is taken.
  absl::FunctionRef<absl::Status(int64_t id, int64_t ttl_seconds)> grant;
  // Also deletes the lease's keys, each in the way of its protocol.
  absl::FunctionRef<absl::Status(int64_t id)> revoke;
};

}  // namespace keelson::server
