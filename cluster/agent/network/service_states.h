// Derives the addresses of services, for the network process, from the cluster's view.
#pragma once

#include <optional>

#include "cluster/model/cluster_view.h"
#include "cluster/net/network_state.h"

namespace keelson::agent {

// Returns nothing for a job, for `endpoint_mode: dnsrr`, and under a scheduler of an older version.
std::optional<net::Ipv4> ServiceAddressOf(const model::ClusterView& view, const net::Subnet& range,
                                          const model::ServiceId& service);

// Adds each service to those of its networks that `state` has.
// REQUIRES: `state` has its host, its range and all members.
void AddServices(const model::ClusterView& view, net::NetworkState& state);

}  // namespace keelson::agent
