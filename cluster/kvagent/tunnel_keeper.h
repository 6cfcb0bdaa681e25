// Keeps this host's WireGuard key, and publishes the state of its tunnel. The network process
// configures the device.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/agent/host.h"
#include "cluster/agent/network/net_link.h"
#include "cluster/agent/network/tunnel_state.h"
#include "cluster/kvagent/agent_flags.h"

namespace keelson::agent {

// The file exists for as long as the tunnel is not switched off.
inline std::string TunnelKeyFile(const AgentFlags& flags) {
  return flags.data_directory + "/tunnel.key";
}

// Loop thread only. It lives as long as the process.
class TunnelKeeper {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Workers& workers;
    Host& host;
    const NetLink& network;
    std::function<void()> key_changed;
  };

  // Call it before the host starts.
  TunnelKeeper(Parts parts, const AgentFlags& flags);

  void Start() { scope_.Spawn(Run()); }

  // Whether the tunnel is needed, and the first attempt to read or make its key has not ended.
  bool awaits_key() const;
  const TunnelKey& key() const { return key_; }

 private:
  Background Run();
  client::Future<Done> EnsureKey();
  client::Future<Done> SwitchOff();
  void Publish(const net::TunnelDevice& device);

  const Parts parts_;
  const std::string name_;
  const std::string range_;
  TunnelKey key_;
  std::optional<std::string> key_error_;
  Scope scope_;
};

}  // namespace keelson::agent
