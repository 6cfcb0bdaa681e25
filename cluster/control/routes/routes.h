// The routes of a deployment.
#pragma once

#include "cluster/control/context.h"
#include "cluster/model/route_health.h"

namespace keelson::control {

// Adds the routes that labels ask for, if the cluster reads labels. Refuses conflicts.
absl::Status ResolveRoutes(const model::ClusterView& view, model::ApplicationSpec* application);

}  // namespace keelson::control
