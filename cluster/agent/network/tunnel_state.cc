#include "cluster/agent/network/tunnel_state.h"

#include <set>

namespace keelson::agent {

void AddTunnel(const model::ClusterView& view, model::TunnelMode mode, const TunnelKey& key,
               net::NetworkState& state) {
  if (mode == model::TunnelMode::kOff) return;
  // A record that the network process would refuse must not stop the whole network.
  std::set<std::string> used;
  const auto end_of = [&](const std::string& host, const std::optional<std::string>& public_key) {
    const int64_t port = view.hosts().at(host).info->port;
    const bool is_valid = public_key && net::IsTunnelKey(*public_key) && port > 0 &&
                          port <= UINT16_MAX && used.insert(*public_key).second;
    return is_valid ? std::optional(net::TunnelEnd{*public_key, static_cast<uint16_t>(port)})
                    : std::nullopt;
  };
  state.tunnel = {end_of(state.host, key.public_key), key.file, mode == model::TunnelMode::kOn};
  for (net::RemoteHost& host : state.hosts) {
    const model::TunnelReport* const report = model::FindTunnelReport(view, host.name);
    if (report == nullptr) continue;
    host.tunnel = end_of(host.name, report->public_key);
    host.relay = model::RelayBetween(view, state.host, host.name);
    host.is_switching = !report->encrypts && view.IsLive(host.name);
  }
}

void AddHandshakes(const model::ClusterView& view, const std::string& host,
                   const net::TunnelDevice& device, absl::Time now, model::TunnelReport& report) {
  for (const auto& [name, other] : view.hosts()) {
    const model::TunnelReport* const theirs = model::FindTunnelReport(view, name);
    if (name == host || !other.info || theirs == nullptr || !theirs->public_key) continue;
    ++report.peers;
    const auto peer = device.peers.find(*theirs->public_key);
    if (peer == device.peers.end() || !peer->second.IsConnected(now)) {
      report.unreached.insert(name);
    } else if (!peer->second.endpoint.starts_with(other.info->address + ":")) {
      report.behind_nat.insert(name);
    }
  }
}

}  // namespace keelson::agent
