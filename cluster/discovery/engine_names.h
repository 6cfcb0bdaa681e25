// The names in the networks that have their own subnet.
//
// The engine's name server knows them, but also the `container_name` and `hostname` of every
// container on the overlay network, whatever its project. A container that is in both kinds of
// network therefore asks the network process, which needs these names.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/agent/tasks/local_state.h"
#include "cluster/drivers/engine/container.h"
#include "cluster/net/network_state.h"

namespace keelson::discovery {

// By the engine's name of the network.
using EngineMembers = std::map<std::string, std::vector<net::Member>>;
using FindContainer = std::function<std::optional<engine::Container>(const model::AllocationId&)>;

// Sets `engine_members` in those of the state's networks that have a subnet. `foreign` are the
// containers that Keelson did not start.
void AddEngineNames(const agent::Allocations& allocations, const FindContainer& find,
                    const EngineMembers& foreign, net::NetworkState& state);

}  // namespace keelson::discovery
