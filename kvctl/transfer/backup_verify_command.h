// The command `backup verify`, which BackupCommands lists.
#pragma once

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

Command BackupVerifyCommand();

}  // namespace keelson::kvctl
