// Derives this host's part of the tunnel from the cluster's view, and its report from the device.
#pragma once

#include <optional>
#include <string>

#include "cluster/model/tunnel.h"
#include "cluster/net/links/tunnel.h"
#include "cluster/net/network_state.h"

namespace keelson::agent {

struct TunnelKey {
  std::string file = {};                       // Of the private key.
  std::optional<std::string> public_key = {};  // Absent if the key could not be made or read.
};

// Adds the tunnel and the keys of the other hosts to a result of NetworkStateOf.
void AddTunnel(const model::ClusterView& view, model::TunnelMode mode, const TunnelKey& key,
               net::NetworkState& state);

// Fills in what the report of `host` says about the other hosts.
void AddHandshakes(const model::ClusterView& view, const std::string& host,
                   const net::TunnelDevice& device, absl::Time now, model::TunnelReport& report);

}  // namespace keelson::agent
