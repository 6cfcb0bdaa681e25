// Reaches all members and agents of a cluster through one SSH connection, to any of its machines.
//
// The user's ssh listens on one Unix socket for each address, in a directory that no other user
// can enter. If the connection breaks, the next machine takes over the same sockets, so clients
// only see that their connections were closed.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/keelson/detour.h"

namespace keelson::setup {

struct SshRoute {
  std::vector<std::string> machines = {};  // [USER@]HOST[:PORT], in the order of the attempts.
  std::vector<std::string> options = {};   // For ssh's -o.
};

// Blocks until a machine has accepted the login; ssh may ask questions on the terminal. Returns
// Unavailable if none does. The connection ends with the last copy of the result, or with the
// process. `warn` is called from any thread until then.
absl::StatusOr<client::Detour> OpenSshGateway(const SshRoute& route,
                                              std::function<void(const std::string&)> warn);

}  // namespace keelson::setup
