// Chooses the services whose containers are replaced although their specs have not changed.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/model/app_records.h"

namespace keelson::control {

// Returns `services`, or all services of `application` if the list is empty.
std::set<std::string> NamedOrAll(const model::ApplicationSpec& application,
                                 const std::vector<std::string>& services);

// Adds each service whose `depends_on` has `restart: true` for a service that is replaced, either
// because it is in `recreated` or because it differs from the release `current`, which may be null.
void AddRestartedDependents(const model::ApplicationSpec& application,
                            const model::Release* current, std::set<std::string>* recreated);

}  // namespace keelson::control
