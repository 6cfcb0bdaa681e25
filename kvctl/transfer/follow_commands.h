// follow, follow status, follow verify and follow switch.
#pragma once

#include <vector>

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

std::vector<Command> FollowCommands();

}  // namespace keelson::kvctl
