// Finds the containers that an application no longer has, but whose logs can still be read.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/containers/tasks.h"

namespace keelson::control {

struct RemovedContainers {
  struct Container {
    TaskLocation task = {};
    bool failed = false;
  };
  struct SilentHost {
    std::string name = {};
    absl::Status cause = {};
  };
  std::vector<Container> containers = {};  // sorted by slot, and then the oldest first
  std::vector<SilentHost> silent_hosts = {};
};

// Whether the container has failed, or has exited and was restarted.
bool HasFailedOrRestarted(const model::TaskStatus& status);

// Returns the containers that are being removed according to `view`, and those whose logs the hosts
// have kept. Fails without access to agents. `view` must outlive the future.
Future<RemovedContainers> FindRemovedContainers(const Context& context,
                                                const model::ClusterView& view, AppId app);

}  // namespace keelson::control
