// Sends the connections of one command through SSH. RunCommand ends the detour.
#pragma once

#include <string>
#include <vector>

#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Logs in if the command needs the cluster, and --via or the user's login names machines. This
// precedes the command, so that the questions of ssh do not count against a timeout.
// Returns the endpoints in the order in which a client should try them.
absl::StatusOr<std::vector<std::string>> OpenGatewayFor(const Command& command,
                                                        const ParsedFlags& flags,
                                                        std::vector<std::string> endpoints,
                                                        const Environment& environment);

// Implements setup::Context::use_route.
absl::Status UseRoute(const Invocation& invocation, const std::string& identity,
                      const std::vector<std::string>& machines,
                      const std::vector<std::string>& leaving);

}  // namespace keelson::kvctl
