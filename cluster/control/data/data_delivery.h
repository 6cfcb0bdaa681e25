// Sends a project's data to the agents, before the release that needs it is stored.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/data/project_data.h"

namespace keelson::control {

// Uploads each of `paths` to the hosts that are expected to run its service. An agent delivers it
// when it creates the next container. If no edit of a mount can be delivered, the mount keeps its
// former content, so that no container is replaced in vain.
//
// Also leaves in `package->files` exactly the files that the store needs. Those of data are among
// them only if an agent is too old to receive it, or if the user cannot talk to the agents.
//
// Reports DataNotice and TransferProgress. REQUIRES: `view` and `package` outlive the future.
Future<Done> SendProjectData(const Context& context, const model::ClusterView& view,
                             std::vector<DataPath> paths, std::vector<std::string> new_volumes,
                             compose::Package* package);

}  // namespace keelson::control
