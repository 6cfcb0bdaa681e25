// Reads the part of the cluster that the checks of one deployment depend on.
#pragma once

#include "cluster/compose/pack.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::control {

// In a cluster of many applications, it adds to ReadAppView only the owners of the resources that
// `package` names. That view lacks the load of others, so a placement in it is a guess. If a check
// may depend on another application, it reads the whole cluster. `package` outlives the future.
Future<model::ClusterView> ReadForDeployment(const Context& context,
                                             const compose::Package& package);

}  // namespace keelson::control
