// Follows an application until what was asked for has come to an end, and shows how far it is.
#pragma once

#include <string>

#include "cluster/model/records.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Until all that is `wanted` of `app` runs (0), or has failed (1), which it tells the reason of.
// Ctrl-C leaves everything running and says how to look again.
ExitCode FollowRollout(Invocation& invocation, const std::string& app, const model::Wanted& wanted);

// Until nothing of `app` is left.
ExitCode FollowRemoval(Invocation& invocation, const std::string& app);

}  // namespace keelson::kvctl
