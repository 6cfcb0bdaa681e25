// The nftables rules that pass a connection from a service's address on to one of its containers.
// They are part of the firewall's tables, and change in the same transaction.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/net/links/interfaces.h"
#include "cluster/net/network_state.h"

namespace keelson::net {

struct ServiceRules {
  // "FAMILY keelson NAME" -> rules.
  std::map<std::string, std::vector<std::string>> chains = {};
  std::set<Ipv4> addresses = {};  // Each has one of the chains.
  std::set<Ipv4> down = {};       // The firewall keeps these in the set kDownServices.
  std::string frame = {};         // The base chains.

  friend bool operator==(const ServiceRules&, const ServiceRules&) = default;
};

inline constexpr char kDownServices[] = "ip keelson down_services";

// `bridge_mac` is absent while the bridge does not exist.
ServiceRules PlanServiceRules(const NetworkState& state, const Interfaces& interfaces,
                              const std::optional<std::string>& bridge_mac);

// Returns input for `nft -f` without the frame. `from` is empty for new tables.
std::string ServiceRulesChange(const ServiceRules& from, const ServiceRules& to);

}  // namespace keelson::net
