// Whether a cluster may store what release d3e5289 would get wrong.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "client/keelson/client.h"

namespace keelson::control {

// Returns false while the upgrade from that release can be taken back. Both functions block.
absl::StatusOr<bool> IsFinalized(const client::Client& client);

// FailedPrecondition begins with `reason`, and names the command that finalizes the upgrade.
absl::Status RequireFinalized(const client::Client& client, const std::string& reason);

}  // namespace keelson::control
