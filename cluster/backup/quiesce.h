// Keeps containers from writing while their volumes are copied. All functions block.
//
// A guard process ends the pause or the stop if the agent dies. If the guard dies as well, the next
// agent finds a note on the disk.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cluster/backup/site.h"
#include "cluster/drivers/engine/container.h"

namespace keelson::backup {

using Users = std::vector<engine::Container>;

// Returns the cluster's containers that mount one of the volumes, whose paths are given by name.
absl::StatusOr<Users> UsersOf(const Site& site, const std::map<std::string, std::string>& paths);

// Fails if a container has started between the two listings.
absl::Status CheckNoneStarted(const Users& before, const Users& after);

using QuietWork = std::function<absl::Status(const Cancelled& has_ended)>;

// Runs `work` while the running containers are frozen, for at most `limit`. It uses the kernel's
// freezer directly: after `docker pause`, the engine reports a container as unhealthy until its
// next health check, and the container would get no traffic for that long.
absl::Status WhilePaused(const Site& site, const Users& users, absl::Duration limit,
                         const QuietWork& work);

// Runs `work` while the containers are stopped, and returns once they have started again.
absl::Status WhileStopped(const Site& site, const Users& users, const QuietWork& work);

// Thaws what an earlier agent has left frozen, and returns the containers that it has left stopped.
std::vector<model::AllocationId> EndFormerQuiesce(const Site& site);

}  // namespace keelson::backup
