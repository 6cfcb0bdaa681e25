// Reads the part of the cluster that the checks of one deployment depend on.
#pragma once

#include "cluster/compose/pack.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::control {

// Adds to ReadAppView the applications that own a resource of `package` or use one of its volumes.
// Reads the whole cluster if the records cannot rule out that others matter. The view may lack the
// load of other applications, so a placement in it is a guess. `package` outlives the future.
Future<model::ClusterView> ReadForDeployment(const Context& context,
                                             const compose::Package& package);

}  // namespace keelson::control
