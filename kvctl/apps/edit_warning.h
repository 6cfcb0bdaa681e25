// Warns that `start` and `restart` do not deliver edits of mounted files.
#pragma once

#include "kvctl/apps/target.h"

namespace keelson::kvctl {

// Does nothing without a compose file that can be deployed.
void WarnOfUndeliveredEdits(const Session& session, const Target& target);

}  // namespace keelson::kvctl
