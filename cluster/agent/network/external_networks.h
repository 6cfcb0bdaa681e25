// Networks that one application uses and another one defines: `external: true`.
#pragma once

#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// Replaces each external network of `allocation` by its definition, if that has a subnet. If the
// network exists only on another host than `host`, NetworkSpec::host names that one.
model::Allocation ResolveExternalNetworks(model::Allocation allocation,
                                          const model::ClusterView& view, const std::string& host);

}  // namespace keelson::agent
