// The containers that Docker Compose, not Keelson, runs for a project on this host.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/drivers/engine/docker.h"

namespace keelson::api {

// Returns their names. With `remove` they are also stopped and removed; their volumes stay.
absl::StatusOr<std::vector<std::string>> ForeignContainers(const engine::Docker& docker,
                                                           const std::string& project, bool remove);

}  // namespace keelson::api
