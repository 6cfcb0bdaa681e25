// Warns of containers that constraints, data or capacity keep from the host that they should have.
#pragma once

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Whether a forecast of `application` can lead to such a warning.
bool MayNeedPlacementAdvice(const model::ClusterView& view,
                            const model::ApplicationSpec& application);

// Reports KeyIgnored for services that a reader of the engine's socket in another application
// cannot see, for members of a quorum on one host, and for services that share a host's devices.
// `after` is the forecast of the deployment.
void ReportPlacementAdvice(const Context& context, const model::ClusterView& after,
                           const model::ApplicationSpec& application);

// Reports the services that a reader of the same application cannot see. A plan has Plan::apart.
void ReportServicesApart(const Context& context, const model::ClusterView& after,
                         const model::ApplicationSpec& application);

}  // namespace keelson::control
