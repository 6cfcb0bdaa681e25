// Keeps the data of Docker Compose's containers when `up --take-over` replaces them.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/control/data/data_seam.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// The mounts of the containers that Docker Compose has for a project on one host.
struct ComposeData {
  api::HostAddress host = {};
  std::vector<api::ComposeMount> mounts = {};
};

// Skips the hosts that cannot be asked. REQUIRES: `view` outlives the future.
Future<std::vector<ComposeData>> FindComposeData(const Context& context,
                                                 const model::ClusterView& view, AppId app);

std::vector<api::ComposeMount> AllMountsOf(const std::vector<ComposeData>& found);

// Stops Compose's containers, and records their data as volumes of `application`. An anonymous
// volume is copied, and a directory or file of the project is used in place. Fails before it stops
// anything if that data has a rival. REQUIRES: the references outlive the future.
Future<Done> AdoptComposeData(const Context& context, const model::ClusterView& view,
                              const model::ApplicationSpec& application,
                              std::vector<ComposeData> found);

}  // namespace keelson::control
