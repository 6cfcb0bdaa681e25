// The machines through which a login reaches its cluster. They are saved beside its certificate,
// because an older kvctl refuses a profile with an unknown setting. The file `via` has these lines:
//
//   machine root@203.0.113.7
//   option IdentityFile=/home/ann/cloud.pem
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cluster/setup/ssh_gateway.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Returns the saved route of `identity`, which may be empty, as changed by --via and --ssh-option.
// A route without machines is direct.
absl::StatusOr<setup::SshRoute> ReadSshRoute(const ParsedFlags& flags, const std::string& identity);

// The route of `kvctl login`. Named endpoints may be another cluster, so they drop the saved one.
absl::StatusOr<setup::SshRoute> SshRouteOfLogin(const ParsedFlags& flags,
                                                const Environment& environment);

// A direct route removes the file.
absl::Status SaveSshRoute(const std::string& identity, const setup::SshRoute& route);

// Moves the saved machines that precede `machine` to the end, so that they delay no later command.
absl::Status StartSavedRouteAt(const std::string& identity, const std::string& machine);

}  // namespace keelson::kvctl
