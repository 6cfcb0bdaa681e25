// Refuses the name of a service that an application does not have.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// NotFound unless each of `names` is a service of the desired release of `app`, or has a task. Jobs
// and the services of a release that was rolled back to are among the latter.
absl::Status CheckServicesExist(const model::ClusterView& view, const AppId& app,
                                const std::vector<std::string>& names);

}  // namespace keelson::control
