// Runs the user's command of `kvctl follow switch --move-clients`.
#pragma once

#include <string>

#include "kvctl/follow/seams.h"

namespace keelson::kvctl {

// Waits for the shell only, so the command may leave a daemon behind. At the timeout, and if kvctl
// is interrupted or killed, its process group is killed. Its output goes to the standard error.
absl::Status RunMoveCommand(follow::World& world, const std::string& command,
                            absl::Duration timeout);

}  // namespace keelson::kvctl
