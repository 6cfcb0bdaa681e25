// kvctl member replace, and what `member add` shares with it.
#pragma once

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

Command MemberReplaceCommand();

// Prints the flags that `added` needs in order to serve the protocols of the other members. They go
// to the standard error, because scripts evaluate the output of `member add`.
void PrintProtocolFlags(const client::Member& added, Invocation& invocation);

}  // namespace keelson::kvctl
