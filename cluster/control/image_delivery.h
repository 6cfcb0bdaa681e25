// Transfers images to the hosts that will run them. Both functions report TransferProgress.
// REQUIRES: the context has agents, and the arguments that are references outlive the future.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Uploads the workstation's image `id` to the first of `hosts` that responds, unless one has it
// already. Returns the id by which the other hosts can fetch it from there.
Future<std::string> UploadImage(const Context& context, std::vector<api::HostAddress> hosts,
                                std::string id);

// Has each host pull the pinned images that it would run if `spec` were deployed. The error has one
// line for each cause. If only one host needs an image, the host that would replace it also starts
// to pull, because the registry may be unavailable at the time of a failover.
Future<Done> DeliverImages(const Context& context, const model::ClusterView& view, AppId app,
                           const model::ApplicationSpec& spec);

}  // namespace keelson::control
