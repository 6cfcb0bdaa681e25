// The stable addresses of services, and the containers that each of them leads to.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "cluster/net/network_state.h"

namespace keelson::net {

// For the services that do not fit into the cluster's range. No network uses 240.0.0.0/4.
inline constexpr Subnet kOverflowBlock{{0xf0d20000}, 16};  // 240.210.0.0/16

// Numbers below 256 lie in the first /24 of `range`, which no host gets.
Ipv4 ServiceAddressOf(const Subnet& range, int64_t number);
bool IsServiceAddress(const Subnet& range, Ipv4 address);

struct ServiceTargets {
  // By service address: its ready containers, or the running ones if none is ready.
  std::map<Ipv4, std::set<Ipv4>> by_service = {};
  std::set<Ipv4> down = {};     // service addresses that refuse connections
  std::set<Ipv4> present = {};  // all containers, including those that drain or are paused

  friend bool operator==(const ServiceTargets&, const ServiceTargets&) = default;
};

ServiceTargets TargetsOf(const NetworkState& state);

}  // namespace keelson::net
