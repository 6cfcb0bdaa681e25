// Keeps the projects apart between an `nft flush ruleset` and the repair of the firewall.
//
// A flush spares a table that a process owns, but the kernel removes such a table when its owner
// ends. The firewall must outlive this process, so only the guard is owned. The firewall marks each
// packet that it has seen on the bridge, and the guard drops the packets without that mark.
#pragma once

#include "absl/status/statusor.h"
#include "base/owned_fd.h"
#include "cluster/net/ipv4.h"

namespace keelson::net {

// Creates the table, and returns the socket that owns it. Fails before Linux 5.12.
// REQUIRES: the kernel has the firewall for `subnet`. Close the socket before another process
// writes the firewall, because an older version sets no mark.
absl::StatusOr<OwnedFd> CreateFlushGuard(const Subnet& subnet);

}  // namespace keelson::net
