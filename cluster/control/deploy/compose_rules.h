// What Docker Compose refuses only in the services that a command creates, not in the whole file.
#pragma once

#include <set>
#include <string>

#include "absl/status/status.h"
#include "cluster/model/app_records.h"

namespace keelson::control {

// Fails if one of `selected` has the `container_name` of another service of the release, or a
// `start_interval` without a `start_period`. The second rule spares a health check that `current`
// already has. `current` may be null.
absl::Status CheckComposeRules(const model::ApplicationSpec& application,
                               const std::set<std::string>& selected,
                               const model::Release* current);

}  // namespace keelson::control
