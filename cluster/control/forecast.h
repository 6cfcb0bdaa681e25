// Predicts the cluster after a deployment.
#pragma once

#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Returns the view that results if `spec` becomes the desired release of `app` and nothing fails.
model::ClusterView ForecastDeployment(model::ClusterView view, const model::AppId& app,
                                      const model::ApplicationSpec& spec, model::Millis now);

}  // namespace keelson::control
