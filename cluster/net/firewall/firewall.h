// The firewall: which containers reach each other, and what leaves the cluster's range.
//
// A change touches only what differs. A set that is replaced as a whole, even within a transaction,
// loses packets: one that is just being judged finds neither the old elements nor the new ones.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/net/firewall/service_rules.h"
#include "cluster/net/links/interfaces.h"
#include "cluster/net/network_state.h"

namespace keelson::net {

// See flush_guard.h. The kernel clears the mark when the packet enters the container.
inline constexpr uint32_t kCheckedMark = 0x1000;

// The families in which we have a table. Each is called "keelson".
inline constexpr const char* kFirewallFamilies[] = {"bridge", "ip"};

struct FirewallPlan {
  // "FAMILY keelson NAME" -> addresses.
  std::map<std::string, std::set<Ipv4>> sets;
  // A container of this host -> the rules for what is sent to it.
  std::map<Ipv4, std::vector<std::string>> doors;
  // The chains in which packets begin. They change only with the host's own addresses.
  std::string frame;
  ServiceRules services;

  friend bool operator==(const FirewallPlan&, const FirewallPlan&) = default;
};

// Input for `nft --check -f`. It fails on a kernel without CONFIG_NF_CONNTRACK_TIMEOUT.
std::string FlowTimeoutProbe();
enum class FlowTimeouts { kOwn, kDefault };

// `bridge_mac` is absent while the bridge does not exist.
FirewallPlan PlanFirewall(const NetworkState& state, const Interfaces& interfaces,
                          const std::optional<std::string>& bridge_mac = {},
                          FlowTimeouts timeouts = FlowTimeouts::kOwn);

// These return input for `nft -f`, which is one transaction: to replace whatever there is; to
// get from one plan to another; to remove our tables, also where there are none.
std::string WholeFirewall(const FirewallPlan& plan);
std::string FirewallChange(const FirewallPlan& from, const FirewallPlan& to);
std::string FirewallRemoval();

// Whether that input replaces the tables. AddClientSourceRule must then follow it.
bool IsWholeFirewall(const std::string& input);

}  // namespace keelson::net
