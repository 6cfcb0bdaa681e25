// Switches the WireGuard tunnel between the hosts on and off.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/control/hosts/hosts.h"
#include "cluster/model/tunnel.h"

namespace keelson::control {

struct TunnelState {
  model::TunnelMode mode = model::TunnelMode::kOff;
  // Each is a sentence that begins with its host. Empty if all hosts are as the mode demands.
  std::vector<std::string> problems = {};
  friend bool operator==(const TunnelState&, const TunnelState&) = default;
};

TunnelState TunnelStateOf(const model::ClusterView& view);

struct TunnelWait {
  absl::Duration timeout = {};
  std::function<void(const TunnelState&)> on_change = {};  // Optional.
};

// Lets the traffic take the tunnel once all hosts are connected, and waits until all have switched.
// After the timeout it returns the state that was reached; a later call continues from there.
Future<TunnelState> EnableTunnel(const Context& context, TunnelWait wait);

// Unless it is forced, it fails if a host is behind NAT.
Future<TunnelState> DisableTunnel(const Context& context, Force force, TunnelWait wait);

}  // namespace keelson::control
