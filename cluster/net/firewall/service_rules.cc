#include "cluster/net/firewall/service_rules.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cluster/net/firewall/service_addresses.h"

namespace keelson::net {
namespace {

constexpr char kServiceMap[] = "ip keelson services";

// Conntrack does not translate a packet that it considers invalid. The receiver would respond to
// the unknown address with a reset, and so end the connection. Such packets are dropped instead.
constexpr char kServiceFrame[] = R"(table bridge keelson {
	chain service_prerouting {
		type filter hook prerouting priority -300; policy accept;
		meta pkttype other ip saddr SUBNET ip daddr SUBNET jump route_locally
	}
}
table ip keelson {
	chain service_prerouting {
		type nat hook prerouting priority -110; policy accept;
		iifname "BRIDGE" ip daddr vmap @services
	}
	chain service_forward {
		type filter hook forward priority -10; policy accept;
		iifname "BRIDGE" ip daddr @down_services jump refuse
		iifname "BRIDGE" ip daddr OVERFLOW drop
		ct state invalid ip protocol tcp ip saddr & MASK == @cluster ip daddr SUBNET drop
	}
	chain service_postrouting {
		type nat hook postrouting priority 90; policy accept;
		ct status dnat ip saddr SUBNET ip daddr SUBNET jump own_service
	}
	chain service_output {
		type filter hook output priority 0; policy accept;
		icmp type redirect oifname "BRIDGE" drop
		ip daddr SUBNET ct state invalid tcp flags & rst == 0 drop
		ip hdrlength 7 jump client_passes
	}
}
)";

std::string ServiceChainOf(Ipv4 address) { return absl::StrCat("service_", address.Text()); }

// Each rule takes its share of the connections that the rules before it have left. A map would be
// shorter, but a packet can miss its elements while they are replaced.
std::vector<std::string> BalancingRules(const std::set<Ipv4>& containers) {
  std::vector<std::string> rules;
  size_t left = containers.size();
  for (const Ipv4 container : containers) {
    const std::string share = left > 1 ? absl::StrCat("numgen inc mod ", left, " 0 ") : "";
    rules.push_back(absl::StrCat(share, "dnat to ", container.Text()));
    --left;
  }
  return rules;
}

// A container discards packets that have its own address as their source.
std::vector<std::string> OwnServiceRules(const NetworkState& state, const ServiceTargets& targets) {
  std::vector<std::string> rules;
  for (const auto& [address, containers] : targets.by_service) {
    for (const Ipv4 container : containers) {
      if (!state.subnet.Contains(container)) continue;
      rules.push_back(absl::StrCat("ip saddr ", container.Text(), " ip daddr ", container.Text(),
                                   " snat to ", state.subnet.gateway().Text()));
    }
  }
  return rules;
}

}  // namespace

ServiceRules PlanServiceRules(const NetworkState& state, const Interfaces& interfaces,
                              const std::optional<std::string>& bridge_mac) {
  const ServiceTargets targets = TargetsOf(state);
  ServiceRules plan{.down = targets.down};
  for (const auto& [address, containers] : targets.by_service) {
    plan.addresses.insert(address);
    std::vector<std::string>& rules = plan.chains["ip keelson " + ServiceChainOf(address)];
    rules = BalancingRules(containers);
    // The caller repeats its first packet, which then finds the container that is about to start.
    if (rules.empty() && !targets.down.contains(address)) rules = {"drop"};
  }
  plan.chains["ip keelson own_service"] = OwnServiceRules(state, targets);
  plan.chains["ip keelson refuse"] = {"ip protocol tcp reject with tcp reset", "reject"};
  // A reply that went straight across the bridge would bypass conntrack, and keep the container's
  // address as its source. The host therefore routes the packets between its containers.
  std::vector<std::string>& local = plan.chains["bridge keelson route_locally"];
  if (bridge_mac) local = {"meta pkttype set host ether daddr set " + *bridge_mac};
  plan.frame = absl::StrReplaceAll(kServiceFrame, {{"SUBNET", state.subnet.Text()},
                                                   {"MASK", state.subnet.mask().Text()},
                                                   {"OVERFLOW", kOverflowBlock.Text()},
                                                   {"BRIDGE", interfaces.bridge}});
  return plan;
}

std::string ServiceRulesChange(const ServiceRules& from, const ServiceRules& to) {
  std::string text;
  const auto line = [&text](const auto&... words) { absl::StrAppend(&text, words..., "\n"); };
  if (from.frame.empty()) line("add map ", kServiceMap, " { type ipv4_addr : verdict; }");
  for (const auto& [chain, rules] : to.chains) {
    const auto known = from.chains.find(chain);
    if (known != from.chains.end() && known->second == rules) continue;
    line(known == from.chains.end() ? "add" : "flush", " chain ", chain);
    for (const std::string& rule : rules) line("add rule ", chain, " ", rule);
  }
  for (const Ipv4 address : to.addresses) {
    if (from.addresses.contains(address)) continue;
    line("add element ", kServiceMap, " { ", address.Text(), " : goto ", ServiceChainOf(address),
         " }");
  }
  for (const Ipv4 address : from.addresses) {
    if (to.addresses.contains(address)) continue;
    line("delete element ", kServiceMap, " { ", address.Text(), " }");
    line("flush chain ip keelson ", ServiceChainOf(address));
    line("delete chain ip keelson ", ServiceChainOf(address));
  }
  return text;
}

}  // namespace keelson::net
