// kvctl member replace.
#pragma once

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

Command MemberReplaceCommand();

}  // namespace keelson::kvctl
