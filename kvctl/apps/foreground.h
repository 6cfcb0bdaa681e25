// Runs `up` in the foreground: deploys, prints the logs, and stops the services at the end.
#pragma once

#include "cluster/control/deploy/deploy.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// Whether a flag asks for the services to be stopped when a container exits.
bool AbortsOnExit(const ParsedFlags& flags);

// Returns only errors that occur before the deployment. Afterwards it ends the process, because the
// streams from the agents cannot be cancelled.
absl::Status RunInForeground(Session& session, const compose::Project& project,
                             const control::DeployRequest& request);

}  // namespace keelson::kvctl
