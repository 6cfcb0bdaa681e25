// Finds the volumes and host paths that a service leaves behind when its mounts change.
// data_checks.h does the same for the directories of the project.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/deploy/deploy.h"

namespace keelson::control {

// FailedPrecondition if an empty volume would hide the data of a deployed service's anonymous
// volume. A compose file does not name such a volume, so its author may not know of that data.
// Reports a DataNotice for each other volume that the release no longer mounts.
// REQUIRES: the request's package has the whole release.
absl::Status CheckLeftVolumes(const Context& context, const ResolvedDeployment& resolved);

// The request's `new_volumes`, without those that only confirm such a change of their target. The
// user has just copied the data into them, so no other host may start them empty.
std::vector<std::string> VolumesThatMayStartEmpty(const ResolvedDeployment& resolved);

}  // namespace keelson::control
