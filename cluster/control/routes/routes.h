// The routes of a deployment.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/route_health.h"

namespace keelson::control {

// Adds the routes that labels ask for, if the cluster reads labels. Refuses conflicts.
absl::Status ResolveRoutes(const model::ClusterView& view, model::ApplicationSpec* application);

// Waits until no route of the application is pending, or for two minutes without progress.
Future<std::vector<model::RouteState>> WaitForRoutes(
    const Context& context, AppId app, std::function<void(const std::string&)> on_waiting);

}  // namespace keelson::control
