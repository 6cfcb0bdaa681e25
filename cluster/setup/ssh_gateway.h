// Reaches all members and agents of a cluster through one SSH connection, to any of its machines.
//
// The user's ssh listens on one Unix socket for each address, in a directory that no other user
// can enter. If the connection breaks, or if the machine is cut off from the members, another
// machine takes over the same sockets, so clients only see that their connections were closed.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/keelson/detour.h"

namespace keelson::setup {

struct SshRoute {
  std::vector<std::string> machines = {};  // [USER@]HOST[:PORT], in the order of the attempts.
  std::vector<std::string> options = {};   // For ssh's -o.
};

struct GatewayOptions {
  SshRoute route = {};
  // "host:port". A machine that reaches less than half of the members counts as cut off.
  std::vector<std::string> members = {};
  absl::Duration probe_timeout = absl::Seconds(2);
  std::function<void(const std::string&)> warn = {};  // Called from any thread.
};

struct OpenedGateway {
  // The connection ends with the last copy of the detour, or with the process.
  client::Detour detour = {};
  size_t machine = 0;                     // An index of route.machines.
  std::set<std::string> responding = {};  // The members that were the first to respond.
};

// Blocks until a machine has accepted the login; ssh may ask questions on the terminal. Returns
// Unavailable if none does.
absl::StatusOr<OpenedGateway> OpenSshGateway(GatewayOptions options);

}  // namespace keelson::setup
