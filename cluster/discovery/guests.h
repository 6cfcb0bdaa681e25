// Containers that Keelson did not start, in the networks of applications. The engine keeps the
// membership, so it outlasts the agent:
//
//   attached     connected to the overlay network, with the alias NAME.keelson-net.NETWORK
//   by plugin    connected to a network of the driver `keelson`, whose name is NETWORK
#pragma once

#include <string>
#include <vector>

#include "cluster/drivers/engine/foreign_api.h"
#include "cluster/model/registry_records.h"
#include "cluster/net/network_state.h"

namespace keelson::discovery {

// `subnet` is the host's.
std::vector<model::Guest> GuestsOf(const engine::ForeignContainer& container,
                                   const net::Subnet& subnet);

// Returns the sockets behind 127.0.0.11 in the namespace of the process. The engine's name server
// listens there, and knows the container's other networks.
std::vector<std::string> EngineNameserversOf(int64_t process);

// Both block. `guest.address` must be free.
absl::Status AttachGuest(const engine::Docker& docker, const net::Subnet& subnet,
                         model::Guest guest);
absl::Status DetachGuest(const engine::Docker& docker, const net::Subnet& subnet,
                         const model::Guest& guest);

}  // namespace keelson::discovery
