// Finds redirects that would send a visitor around in a circle. It has no effect.
#pragma once

#include "cluster/model/route_health.h"

namespace keelson::ingress {

// Follows each redirect of the application through its own routes and the stored ones of others.
absl::Status CheckRedirects(const model::ClusterView& view,
                            const model::ApplicationSpec& application);

}  // namespace keelson::ingress
