// Logins to registries as Docker's command line keeps them: in config.json, or by a helper that
// config.json names.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace keelson::engine {

// Docker's own directory of a user: $DOCKER_CONFIG, or .docker in their home.
std::string LoginDirectory();

// The login for the registry of `image`, as Docker's header X-Registry-Auth has it; "" if there is
// none. Reads `directory`/config.json each time, and may run a helper: blocks. The error names the
// file or the helper, and holds no secret.
absl::StatusOr<std::string> LoginFor(const std::string& directory, const std::string& image);

}  // namespace keelson::engine
