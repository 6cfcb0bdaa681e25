// Limits a deployment to some of its services.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/app_records.h"

namespace keelson::control {

// Takes the `services` and their dependencies from `spec`, and all other services from `current`,
// which may be null. An empty list selects the whole of `spec`.
model::ApplicationSpec SelectServices(model::ApplicationSpec spec,
                                      const std::vector<std::string>& services,
                                      const model::Release* current);

}  // namespace keelson::control
