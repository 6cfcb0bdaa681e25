// The WireGuard device of this host, with one peer for each other host. See TUNNEL.md.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cluster/net/links/interfaces.h"
#include "cluster/net/network_state.h"

namespace keelson::net {

class Commands;

// The device as `wg show DEVICE dump` describes it, without the private key.
struct TunnelDevice {
  struct Peer {
    std::string endpoint = {};  // "IP:PORT"; WireGuard replaces it with the sender of each packet.
    std::set<std::string> subnets = {};
    absl::Time handshake = absl::UnixEpoch();

    // WireGuard renews a session after two minutes, and rejects it after three.
    bool IsConnected(absl::Time now) const { return now - handshake < absl::Minutes(3); }
  };
  std::string public_key = {};
  std::string port = {};
  std::map<std::string, Peer> peers = {};  // By public key.
};

TunnelDevice ParseTunnelDevice(std::string_view dump);

// Returns the arguments of `wg set DEVICE` for what is missing, wrong or surplus.
// REQUIRES, also for the next function: `state` has a tunnel.
std::vector<std::string> WireGuardChanges(const NetworkState& state, const TunnelDevice& device,
                                          absl::Time now);

// Returns the lines for `ip -batch`. `ip_answers` has the device's addresses and then its routes.
std::string TunnelLinkChanges(const NetworkState& state, const Interfaces& interfaces,
                              std::string_view ip_answers);

// The remaining functions block.

absl::StatusOr<TunnelDevice> ReadTunnelDevice(Commands& commands, const Interfaces& interfaces);

// Creates, changes or deletes the device. `links` is the output of `ip -json link show`.
absl::Status ReconcileTunnel(Commands& commands, const Interfaces& interfaces,
                             const NetworkState& state, std::string_view links);

}  // namespace keelson::net
