// The command `backup verify`.
#pragma once

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

std::vector<Command> BackupVerifyCommands();

// The program that --kvd names, or the one beside kvctl, or the one in PATH.
std::optional<std::string> FindKvd(const Invocation& invocation);

}  // namespace keelson::kvctl
