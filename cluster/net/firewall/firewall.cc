#include "cluster/net/firewall/firewall.h"

#include <algorithm>
#include <cctype>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "cluster/net/links/overlay.h"
#include "cluster/net/ports/client_address.h"

namespace keelson::net {
namespace {

using Addresses = std::set<Ipv4>;

constexpr char kDoors[] = "bridge keelson doors";

// nft takes most characters of a network's name; '/' is in none.
std::string SetOf(const std::string& network) {
  std::string name = "net_";
  for (const unsigned char c : network) {
    if (std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.') {
      name += static_cast<char>(c);
    } else {
      absl::StrAppendFormat(&name, "/%02x", c);
    }
  }
  return name;
}

// The addresses from which hosts speak to containers: those of the bridge and the VXLAN device.
Addresses HostAddresses(const NetworkState& state) {
  Addresses addresses = {state.subnet.base, state.subnet.gateway()};
  for (const RemoteHost& host : state.hosts) {
    addresses.insert({host.subnet.base, host.subnet.gateway()});
  }
  return addresses;
}

// The rest of the range counts as outside, because another network of the host may lie in it. Rules
// look a masked address up in this set: nft would reread a set of intervals for every change.
Addresses SubnetBases(const NetworkState& state) {
  Addresses bases = {state.subnet.base};
  for (const RemoteHost& host : state.hosts) bases.insert(host.subnet.base);
  return bases;
}

// Containers of which every network is internal.
Addresses LockedContainers(const NetworkState& state) {
  Addresses locked, free;
  for (const auto& [name, network] : state.networks) {
    for (const Member& member : network.members) {
      (network.internal ? locked : free).insert(member.address);
    }
  }
  std::erase_if(locked, [&free](Ipv4 address) { return free.count(address) != 0; });
  return locked;
}

// Gives a flow of the port proxy the client's address as its source; see ports/client_address.h.
// A header of seven words has the option, whose flow number is at bit 176 and its address at 192.
//
// - Only hosts may send the option. They have the first two addresses of their subnets.
// - Conntrack translates a flow by its first packet, and may still know an earlier flow from the
//   same port of the proxy. Each UDP flow therefore has its own zone. A TCP connection that meets
//   an earlier entry is refused, and the proxy tries again from another port.
// - A packet that conntrack does not translate would arrive with the host's address. For the same
//   reason, `client_source` drops packets until it has the rule of client_source_rule.h.
constexpr char kClientFrame[] = R"(table ip keelson {
	chain client_arrives {
		@nh,160,16 != OPTION return
		iifname "BRIDGE" drop
		ip protocol udp ip daddr SUBNET ct original zone set @nh,176,16
	}
	chain client_passes {
		@nh,160,16 != OPTION return
		oifname { "DEVICE", "TUNNEL" } return
		ct state invalid,untracked drop
		tcp flags & (syn | ack) == syn ct status confirmed reject with tcp reset
	}
	chain client_output {
		type filter hook output priority raw; policy accept;
		ip hdrlength 7 jump client_arrives
	}
	chain client_source {
		drop
	}
	chain client_postrouting {
		type nat hook postrouting priority 80; policy accept;
		oifname { "DEVICE", "TUNNEL" } return
		ip saddr & HOST_BITS != 0.0.0.0 return
		ip hdrlength 7 @nh,160,16 OPTION ip saddr & MASK == @cluster goto client_source
	}
}
)";

// The way back to a UDP client must last as long as the proxy keeps the flow. The default is 30 s.
constexpr char kFlowTimeout[] = R"(table ip keelson {
	ct timeout udp_client {
		protocol udp; l3proto ip; policy = { unreplied: 120, replied: 120 };
	}
}
)";
constexpr char kFlowTimeoutRule[] =
    "add rule ip keelson client_passes ip protocol udp ct timeout set \"udp_client\"\n";

// In `bridge`, a container that has no door is reached by hosts alone. In `ip`, nobody outside
// speaks as a container, neither directly nor inside of a VXLAN packet. Both ends of a TCP
// connection hear what fits on the smallest link, also where nobody passes on "too big". Containers
// of other bridges would leave by the device with the host's address, which opens all doors.
constexpr char kFrame[] = R"(table bridge keelson {
	chain arrive {
		ip daddr SUBNET meta mark set meta mark | CHECKED
		ip daddr != SUBNET ip saddr SUBNET meta mark set meta mark | CHECKED
		ip daddr vmap @doors
		ip saddr @hosts accept
		ip saddr & MASK == @cluster ip daddr { SUBNET, 224.0.0.0/4, 255.255.255.255 } drop
	}
	chain forward {
		type filter hook forward priority 0; policy accept;
		jump arrive
	}
	chain output {
		type filter hook output priority 0; policy accept;
		jump arrive
	}
}
table ip keelson {
	chain prerouting {
		type filter hook prerouting priority raw; policy accept;
		udp dport VXLAN_PORT @th,96,24 VXLAN_ID ip saddr != @peers drop
		ip saddr & MASK == @cluster iifname != { "lo", "BRIDGE", "DEVICE", "TUNNEL" } drop
		ip hdrlength 7 jump client_arrives
	}
	chain input {
		type filter hook input priority filter; policy accept;
		ip saddr @locked ip daddr & MASK != @cluster drop
	}
	chain forward {
		type filter hook forward priority filter; policy accept;
		ip saddr @locked ip daddr & MASK != @cluster drop
		ip saddr & MASK != @cluster oifname { "DEVICE", "TUNNEL" } ct direction original drop
		ip hdrlength 7 jump client_passes
		ip saddr & MASK == @cluster tcp flags syn tcp option maxseg size set rt mtu
		ip daddr & MASK == @cluster tcp flags syn tcp option maxseg size set rt mtu
	}
	chain postrouting {
		type nat hook postrouting priority srcnat; policy accept;
		ip saddr SUBNET ip daddr & MASK != @cluster oifname != "BRIDGE" masquerade
	}
}
)";

std::string FrameOf(const NetworkState& state, const Interfaces& interfaces) {
  const Ipv4 mask = state.subnet.mask();
  return absl::StrReplaceAll(
      absl::StrCat(kClientFrame, kFrame),
      {{"SUBNET", state.subnet.Text()},
       {"MASK", mask.Text()},
       {"HOST_BITS", Ipv4{~mask.bits & ~1U}.Text()},
       {"OPTION", absl::StrFormat("0x%02x%02x", kClientOptionType, kClientOptionBytes)},
       {"CHECKED", absl::StrFormat("0x%x", kCheckedMark)},
       {"BRIDGE", interfaces.bridge},
       {"DEVICE", interfaces.vxlan},
       {"TUNNEL", interfaces.tunnel},
       {"VXLAN_PORT", absl::StrCat(state.vxlan_port)},
       {"VXLAN_ID", absl::StrCat(kVxlanId)}});
}

std::string ElementsOf(const Addresses& addresses) {
  std::string text;
  for (const Ipv4 address : addresses) {
    absl::StrAppend(&text, text.empty() ? "" : ", ", address.Text());
  }
  return text;
}

Addresses Without(const Addresses& from, const Addresses& others) {
  Addresses rest;
  std::set_difference(from.begin(), from.end(), others.begin(), others.end(),
                      std::inserter(rest, rest.end()));
  return rest;
}

// The lines that lead from one plan to another with the same frame.
class Difference {
 public:
  Difference(const FirewallPlan& from, const FirewallPlan& to) : from_(from), to_(to) {}

  // Rules name sets, so sets come first and go last.
  std::string Text() {
    for (const auto& [set, addresses] : to_.sets) FillSet(set, addresses);
    for (const auto& [container, rules] : to_.doors) OpenDoor(container, rules);
    for (const auto& [container, rules] : from_.doors) {
      if (to_.doors.count(container) == 0) CloseDoor(container);
    }
    text_ += ServiceRulesChange(from_.services, to_.services);
    for (const auto& [set, addresses] : from_.sets) {
      if (to_.sets.count(set) == 0) Line("delete set ", set);
    }
    return text_;
  }

 private:
  template <typename... Words>
  void Line(const Words&... words) {
    absl::StrAppend(&text_, words..., "\n");
  }

  static std::string ChainOf(Ipv4 container) {
    return absl::StrCat("bridge keelson to_", container.Text());
  }

  void FillSet(const std::string& set, const Addresses& addresses) {
    const auto known = from_.sets.find(set);
    if (known == from_.sets.end()) Line("add set ", set, " { type ipv4_addr; }");
    const Addresses old = known == from_.sets.end() ? Addresses() : known->second;
    const Addresses added = Without(addresses, old), removed = Without(old, addresses);
    if (!removed.empty()) Line("delete element ", set, " { ", ElementsOf(removed), " }");
    if (!added.empty()) Line("add element ", set, " { ", ElementsOf(added), " }");
  }

  void OpenDoor(Ipv4 container, const std::vector<std::string>& rules) {
    const auto known = from_.doors.find(container);
    const bool is_new = known == from_.doors.end();
    if (!is_new && known->second == rules) return;
    const std::string chain = ChainOf(container);
    Line(is_new ? "add" : "flush", " chain ", chain);
    for (const std::string& rule : rules) Line("add rule ", chain, " ", rule);
    if (is_new) {
      const std::string address = container.Text();
      Line("add element ", kDoors, " { ", address, " : goto to_", address, " }");
    }
  }

  void CloseDoor(Ipv4 container) {
    Line("delete element ", kDoors, " { ", container.Text(), " }");
    Line("flush chain ", ChainOf(container));
    Line("delete chain ", ChainOf(container));
  }

  const FirewallPlan& from_;
  const FirewallPlan& to_;
  std::string text_;
};

}  // namespace

std::string FlowTimeoutProbe() {
  return absl::StrReplaceAll(kFlowTimeout, {{"keelson", "probe_keelson"}});
}

// Both ends of every connection are in the same network, so replies need no rule of their own.
FirewallPlan PlanFirewall(const NetworkState& state, const Interfaces& interfaces,
                          const std::optional<std::string>& bridge_mac, FlowTimeouts timeouts) {
  FirewallPlan plan;
  plan.services = PlanServiceRules(state, interfaces, bridge_mac);
  plan.sets[kDownServices] = plan.services.down;
  plan.sets["bridge keelson hosts"] = HostAddresses(state);
  plan.sets["ip keelson locked"] = LockedContainers(state);
  plan.sets["bridge keelson cluster"] = plan.sets["ip keelson cluster"] = SubnetBases(state);
  Addresses& peers = plan.sets["ip keelson peers"];
  for (const RemoteHost& host : state.hosts) {
    if (!state.encrypts() || host.is_switching) peers.insert(host.address);
  }
  for (const Ipv4 local : state.local) plan.doors[local] = {"ip saddr @hosts accept"};
  for (const auto& [name, network] : state.networks) {
    const std::string set = SetOf(name);
    Addresses& members = plan.sets["bridge keelson " + set];
    for (const Member& member : network.members) {
      const auto door = plan.doors.find(member.address);
      const bool is_first = members.insert(member.address).second;
      if (is_first && door != plan.doors.end()) {
        door->second.push_back(absl::StrCat("ip saddr @", set, " accept"));
      }
    }
  }
  const std::string mask = state.subnet.mask().Text();
  for (auto& [local, rules] : plan.doors)
    rules.push_back(absl::StrCat("ip saddr & ", mask, " == @cluster drop"));
  plan.frame = FrameOf(state, interfaces);
  if (timeouts == FlowTimeouts::kOwn) absl::StrAppend(&plan.frame, kFlowTimeout, kFlowTimeoutRule);
  return plan;
}

std::string WholeFirewall(const FirewallPlan& plan) {
  return absl::StrCat(FirewallRemoval(), "add table bridge keelson\nadd table ip keelson\nadd map ",
                      kDoors, " { type ipv4_addr : verdict; }\n",
                      Difference(FirewallPlan(), plan).Text(), plan.frame, plan.services.frame);
}

std::string FirewallChange(const FirewallPlan& from, const FirewallPlan& to) {
  return from.frame == to.frame ? Difference(from, to).Text() : WholeFirewall(to);
}

bool IsWholeFirewall(const std::string& input) { return input.starts_with(FirewallRemoval()); }

std::string FirewallRemoval() {
  std::string text;
  for (const char* const family : kFirewallFamilies) {
    absl::StrAppend(&text, "table ", family, " keelson\ndelete table ", family, " keelson\n");
  }
  return text;
}

}  // namespace keelson::net
