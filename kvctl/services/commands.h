// The commands of service discovery, one function for each file.
#pragma once

#include <vector>

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

std::vector<Command> ServiceCommands();
std::vector<Command> RegisterCommands();
std::vector<Command> AmbassadorCommands();
std::vector<Command> NetworkCommands();
std::vector<Command> TemplateCommands();

}  // namespace keelson::kvctl
