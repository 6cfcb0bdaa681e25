// The network interfaces of this host.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/net/ipv4.h"

namespace keelson::agent {

// An address of an interface. One with several addresses is there several times.
struct HostLink {
  std::string name = {};
  net::Ipv4 address = {};
  int prefix = 32;
  int64_t mtu = 0;
};

// Omits the loopback interface.
std::vector<HostLink> HostLinks();

// Returns the MTU of the interface with `address`, or 0 if there is none. `configured` is the
// operator's limit for the MTU between containers, or 0.
int64_t MtuBetweenHosts(const std::vector<HostLink>& links, const std::string& address,
                        int64_t configured);

// Subtracts the VXLAN overhead. If `between_hosts` is 0, the usual 1500 is assumed.
int64_t MtuBetweenContainers(int64_t between_hosts);

}  // namespace keelson::agent
