// The cluster as it would be once an application was stored.
#pragma once

#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::kvctl {

// Before anybody acted on it: schedule::Forecast tells what comes of it.
model::ClusterView WithApplication(model::ClusterView view, const std::string& app,
                                   const JsonValue& application);

}  // namespace keelson::kvctl
