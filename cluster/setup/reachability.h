// Finds out how the user's computer and visitors reach the machines.
#pragma once

#include <optional>

#include "cluster/setup/store.h"

namespace keelson::setup {

// Sets `reached_directly`. Fails if neither a direct connection nor SSH reaches the ports.
// REQUIRES: the machine listens on the cluster's ports.
absl::Status ProbeFromHere(Machine& machine);

// Switches to SSH if this computer does not reach a named machine directly. If SSH is in use, it
// saves the machines for later commands.
absl::Status ChooseRoute(const Context& context, const Fleet& fleet);

// Decides whether `dialed`, the address to which ssh connects, is the machine's public address.
bool IsPublicAddress(const Machine& machine, net::Ipv4 dialed);

// Labels the named hosts that have a public address. An existing label is kept.
absl::Status LabelPublicAddresses(const Context& context, const client::Client& client,
                                  const Fleet& fleet);

}  // namespace keelson::setup
