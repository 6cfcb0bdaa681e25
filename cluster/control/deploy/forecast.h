// Predicts the cluster after a deployment.
#pragma once

#include <set>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Returns the view that results if `spec` becomes the desired release of `app` and nothing fails.
// The containers of the services in `recreated` are replaced even if they have not changed.
model::ClusterView ForecastDeployment(model::ClusterView view, const model::AppId& app,
                                      const model::ApplicationSpec& spec, model::Millis now,
                                      const std::set<std::string>& recreated = {});

}  // namespace keelson::control
