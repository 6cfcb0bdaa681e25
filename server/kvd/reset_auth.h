// --reset-auth: whoever can start a member can read its data, so they may disable authentication.
#pragma once

#include "base/logger.h"
#include "server/node/node.h"

namespace keelson::server {

// Disables authentication, unless the flag has stayed in the settings since it last did that.
// Syncs one small file on the loop. All arguments outlive the loop.
void ResetAuthOnce(Node& node, storage::FileSystem& fs, const Logger& logger);

// For a start without the flag: lets the flag act again at a later start.
void ForgetAuthReset(const Node& node, storage::FileSystem& fs);

}  // namespace keelson::server
