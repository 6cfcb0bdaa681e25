// The checks of a deployment that do not depend on the cluster.
#pragma once

#include "absl/status/status.h"
#include "cluster/model/application.h"

namespace keelson::control {

// Fails if every cluster would refuse `application`, whatever its hosts and settings are.
absl::Status CheckWithoutCluster(model::ApplicationSpec application);

}  // namespace keelson::control
