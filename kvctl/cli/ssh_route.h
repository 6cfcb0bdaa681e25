// The machines through which a login reaches its cluster. They are saved beside its certificate,
// because an older kvctl refuses a profile with an unknown setting. The file `via` has lines such
// as
//
//   machine root@203.0.113.7
//   option IdentityFile=/home/ann/cloud.pem
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cluster/setup/ssh_gateway.h"
#include "kvctl/cli/flags.h"

namespace keelson::kvctl {

// Returns the saved route of `identity`, which may be empty, as changed by --via and --ssh-option.
// A route without machines is direct.
absl::StatusOr<setup::SshRoute> ReadSshRoute(const ParsedFlags& flags, const std::string& identity);

// The route of `kvctl login`. --endpoints may name another cluster, so it drops the saved one.
absl::StatusOr<setup::SshRoute> SshRouteOfLogin(const ParsedFlags& flags);

// A direct route removes the file.
absl::Status SaveSshRoute(const std::string& identity, const setup::SshRoute& route);

}  // namespace keelson::kvctl
