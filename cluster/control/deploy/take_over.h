// Handles a project that already runs under Docker Compose on hosts of the cluster.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

enum class ComposePolicy {
  kRefuse,    // fail with FailedPrecondition, and name the containers
  kTakeOver,  // remove the containers, keep their volumes, and report TakenOver
};

// Looks on all live hosts for containers that Docker Compose runs for the project `app`. Hosts that
// cannot be asked are skipped. Yields those that it has taken over.
// REQUIRES: `view` outlives the future.
Future<std::vector<ComposeContainers>> CheckComposeContainers(const Context& context,
                                                              const model::ClusterView& view,
                                                              AppId app, ComposePolicy policy);

// Returns "shop-db-1, shop-web-1 on h1; shop-web-2 on h2".
std::string DescribeComposeContainers(const std::vector<ComposeContainers>& containers);

}  // namespace keelson::control
