// The command `backup verify`, which BackupCommands lists.
#pragma once

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

Command BackupVerifyCommand();

// The program that --kvd names, or the one beside kvctl, or "kvd".
std::string FindKvd(const Invocation& invocation);

}  // namespace keelson::kvctl
