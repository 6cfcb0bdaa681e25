// The WireGuard tunnel between hosts: its records, and what every reader derives from them.
// cluster/net/TUNNEL.md describes the protocol.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

enum class TunnelMode {
  kOff,
  kPreparing,  // The hosts connect and accept both kinds of packet, but still send clear text.
  kOn,
};
std::span<const std::string_view> NamesOf(TunnelMode);

// One record, which admins write.
struct TunnelSetting {
  static constexpr char kKeys[] = "/keelson/settings/_/tunnel";

  TunnelMode mode = TunnelMode::kOff;
  Origin origin = {};
};
void Describe(Fields<TunnelSetting>& field);

// Each host writes it unless the mode is kOff. The host's UDP port is the number of its agent's.
struct TunnelReport {
  static constexpr char kKeys[] = "/keelson/hosts/*/tunnel";

  std::optional<std::string> public_key = {};
  std::string address = {};  // The host's own address inside the tunnel.
  bool userspace = false;    // The host runs wireguard-go.
  bool encrypts = false;     // The host no longer sends clear text.
  std::optional<std::string> error = {};
  // The number of other hosts with a key that it knows. The two sets are parts of these.
  int64_t peers = 0;
  std::set<std::string> unreached = {};   // No handshake with them is current.
  std::set<std::string> behind_nat = {};  // Their packets come from another address than theirs.
};
void Describe(Fields<TunnelReport>& field);

// Null if the host has not written one.
const TunnelReport* FindTunnelReport(const ClusterView& view, const std::string& host);

// A store that was restored from an earlier time may lack the setting. The mode then stays kOn if
// any host encrypts.
TunnelMode TunnelModeOf(const ClusterView& view);

// Returns the host that forwards between two hosts that have no handshake with each other. Both
// get the same result, whatever the order of the arguments.
std::optional<std::string> RelayBetween(const ClusterView& view, const std::string& one,
                                        const std::string& other);

bool IsBehindNat(const ClusterView& view, const std::string& host);

// Returns the "IP:PORT" at which other hosts call the host's agent, or nothing for an unknown host.
std::optional<std::string> PeerAgentAddress(const ClusterView& view, const std::string& host);

// Returns what keeps the host from being as the mode demands. Each item is a sentence without its
// subject.
std::vector<std::string> TunnelProblemsOf(const ClusterView& view, const std::string& host);

}  // namespace keelson::model
