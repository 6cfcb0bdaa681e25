// Derives the state of the network process from a running agent. It reads and encodes the list of
// hosts only after a host has changed, so a container's change costs the same in any cluster.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/agent/host.h"
#include "cluster/agent/network/host_network.h"
#include "cluster/agent/network/net_link.h"
#include "cluster/agent/network/tunnel_state.h"

namespace keelson::agent {

// Loop thread only.
class NetworkPlanner {
 public:
  // `host` outlives it.
  NetworkPlanner(Host& host, std::string name, std::string range)
      : host_(host), name_(std::move(name)), range_(std::move(range)) {}

  // Also reports the faults of the host's settings to the host. Fails as NetworkStateOf does.
  // REQUIRES: the host's view is complete.
  absl::StatusOr<NetworkPlan> Plan(const HostNetwork& network, const TunnelKey& key,
                                   std::vector<model::Guest> guests);

 private:
  // Everything that PlanHosts depends on.
  using Inputs = std::tuple<uint64_t, HostNetwork, model::TunnelMode, std::optional<std::string>>;

  absl::StatusOr<NetworkPlan> PlanHosts(const HostNetwork& network, const TunnelKey& key);

  Host& host_;
  const std::string name_;
  const std::string range_;
  std::optional<Inputs> inputs_;
  absl::StatusOr<NetworkPlan> without_containers_;
};

}  // namespace keelson::agent
