// Reads the host's addresses, routes and name servers, which DHCP or a VPN may change at any time.
#pragma once

#include <string>
#include <vector>

#include "cluster/agent/network/host_network.h"
#include "cluster/kvagent/agent_flags.h"

namespace keelson::agent {

// One thread at a time; every call blocks.
class HostNetworkReader {
 public:
  explicit HostNetworkReader(const AgentFlags& flags);

  // Without --address, the host keeps its first address for as long as a device has it. Otherwise
  // its address is the one from which it reaches the store.
  HostNetwork Read();

 private:
  const AgentFlags flags_;
  std::string first_address_;
  HostNetwork last_;
};

}  // namespace keelson::agent
