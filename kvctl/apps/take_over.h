// A project that runs under Docker Compose on hosts of the cluster becomes an application of it.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "cluster/model/cluster_view.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Looks on all hosts for containers of the project `app` that are not the cluster's. With `remove`
// they go, and their volumes stay for the new ones; without, FailedPrecondition names them.
absl::Status TakeOver(const Invocation& invocation, const model::ClusterView& view,
                      const std::string& app, bool remove);

}  // namespace keelson::kvctl
