// Transfers images to the hosts that will run them. Reports TransferProgress.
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

// Has each host begin to pull some of the pinned images that it would run if `spec` were deployed.
// Reports nothing, and leaves failures to DeliverImages, whose pulls join these.
Future<Done> PrefetchImages(const Context& context, const model::ClusterView& view, AppId app,
                            const model::ApplicationSpec& spec);

enum class Delivery {
  kAll,
  kFromRegistries,  // only the images that a registry has, and no copies for a failover
  kRemaining,       // all that kFromRegistries leaves out
};

// Has each host fetch the pinned images that it would run if `spec` were deployed. The error has
// one line for each cause.
//
// If only one host needs an image, the host that would replace it gets a copy too, because the
// registry may be unavailable at the time of a failover. This function waits for such a copy only
// if no registry has the image, and reports a warning if the copy fails.
Future<Done> DeliverImages(const Context& context, const model::ClusterView& view, AppId app,
                           const model::ApplicationSpec& spec, Delivery delivery);

}  // namespace keelson::control
