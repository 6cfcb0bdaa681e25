// `upgrade --finalize`, and the reminder of it.
#pragma once

#include <optional>

#include "kvctl/cli/command.h"
#include "kvctl/members/doctor.h"

namespace keelson::kvctl {

// Needs the flag --dry-run.
ExitCode RunFinalize(Invocation& invocation);

// Returns a finding if the cluster reports an upgrade that is not finalized.
std::optional<Finding> FindHeldUpgrade(const client::Client& client);

}  // namespace keelson::kvctl
