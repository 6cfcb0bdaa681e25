// The host's own network settings, and what they mean for the overlay network.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/agent/network/net_state.h"
#include "cluster/agent/tasks/local_state.h"

namespace keelson::agent {

// Addresses that the host reaches without the overlay network.
struct OtherNetwork {
  std::string device = {};
  net::Subnet subnet = {};

  friend bool operator==(const OtherNetwork&, const OtherNetwork&) = default;
};

struct HostNetwork {
  std::string address = {};  // at which other hosts reach this one
  bool has_address = true;   // whether a device has that address at the moment
  std::vector<OtherNetwork> others = {};
  std::vector<std::string> nameservers = {};

  friend bool operator==(const HostNetwork&, const HostNetwork&) = default;
};

// Returns the destination and the gateway of each route in the text of /proc/net/route.
std::vector<OtherNetwork> ReadRoutes(std::string_view text);

// Returns the numbers of the subnets of `range` that the host's other networks overlap. A network
// that contains the whole range does not count, because no subnet would avoid it.
std::vector<int64_t> OccupiedSubnets(const HostNetwork& host, const std::string& range);

// Removes the hosts whose subnets would cut this host off from another network. Returns the faults
// of the host's settings, which only an operator can correct.
std::vector<std::string> CheckHostNetwork(const HostNetwork& host, const model::ClusterView& view,
                                          net::NetworkState& state);

// Adds the containers' own name servers, and the engine's networks that have a running container.
void AddContainerSettings(const Allocations& allocations, const TaskStatuses& statuses,
                          net::NetworkState& state);

}  // namespace keelson::agent
