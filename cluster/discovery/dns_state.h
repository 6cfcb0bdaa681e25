// Gives the network process the part of the registry that its clients can reach.
#pragma once

#include "cluster/model/cluster_view.h"
#include "cluster/net/network_state.h"

namespace keelson::discovery {

// REQUIRES: the state has its networks and its `registry_dns`.
void AddRegistry(const model::ClusterView& view, net::NetworkState& state);

}  // namespace keelson::discovery
