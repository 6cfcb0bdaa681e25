#include "cluster/net/dns/dns_redirect.h"

#include <fcntl.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/owned_fd.h"
#include "cluster/net/commands.h"
#include "cluster/net/firewall/service_addresses.h"
#include "cluster/net/network_state.h"

namespace keelson::net {
namespace {

constexpr char kRedirectRemoval[] = "table ip keelson-dns\ndelete table ip keelson-dns\n";

// The priority of `output` precedes that of the engine's own rule. A packet from a loopback address
// can leave only with route_localnet, which would also let other containers reach this one's
// loopback addresses; `prerouting` prevents that.
constexpr char kRedirectRules[] = R"(table ip keelson-dns {
	chain output {
		type nat hook output priority -110; policy accept;
		ip daddr 127.0.0.11 udp dport 53 dnat to GATEWAY
		ip daddr 127.0.0.11 tcp dport 53 dnat to GATEWAY
	}
	chain postrouting {
		type nat hook postrouting priority 90; policy accept;
		ip saddr 127.0.0.0/8 ip daddr GATEWAY ct status dnat snat to ADDRESS
	}
	chain prerouting {
		type filter hook prerouting priority raw; policy accept;
		iif != "lo" ip daddr 127.0.0.0/8 drop
		iif != "lo" ip saddr 127.0.0.0/8 drop
	}
}
)";

// REQUIRES for these three: the thread is in the container's namespace.
absl::Status SetRouteLocalnet(const char* value) {
  constexpr char kSetting[] = "/proc/sys/net/ipv4/conf/all/route_localnet";
  const OwnedFd setting(::open(kSetting, O_WRONLY | O_CLOEXEC));
  if (setting.ok() && setting.WriteAll(value)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("cannot write ", kSetting));
}

// The setting comes first, because queries would fail between the rules and the setting. It is
// withdrawn if the rules that guard it fail.
absl::Status AddRedirect(Commands& commands, Ipv4 address, Ipv4 gateway) {
  if (absl::Status set = SetRouteLocalnet("1"); !set.ok()) return set;
  const std::string rules = absl::StrReplaceAll(
      kRedirectRules, {{"GATEWAY", gateway.Text()}, {"ADDRESS", address.Text()}});
  absl::Status status = commands.Run({"nft", "-f", "-"}, kRedirectRemoval + rules).status();
  if (!status.ok()) SetRouteLocalnet("0").IgnoreError();
  return status;
}

absl::Status RemoveRedirect(Commands& commands) {
  if (absl::Status set = SetRouteLocalnet("0"); !set.ok()) return set;
  return commands.Run({"nft", "-f", "-"}, kRedirectRemoval).status();
}

absl::Status AddClusterRoutes(Commands& commands, const NetworkState& state) {
  std::string batch;
  for (const Subnet& range : {state.range, kOverflowBlock})
    absl::StrAppend(&batch, "route replace ", range.Text(), " via ", state.subnet.gateway().Text(),
                    "\n");
  return commands.Run({"ip", "-batch", "-"}, batch).status();
}

ContainerDns DnsSettingsOf(const NetworkState& state, Ipv4 address) {
  for (const ContainerDns& dns : state.container_dns) {
    if (dns.address == address) return dns;
  }
  return {address};
}

}  // namespace

bool LacksDnsRedirect(Commands& commands, const NetworkNamespace& space) {
  bool lacks = false;
  space.Enter([&] { lacks = !commands.Run({"nft", "list", "table", "keelson-dns"}, "").ok(); });
  return lacks;
}

void DnsRedirect::ReleaseGuests(const ContainerNamespaces& namespaces) {
  std::erase_if(guests_, [&](const auto& guest) {
    const auto now = namespaces.find(guest.first);
    if (now != namespaces.end() && now->second.port == guest.second.port) return false;
    guest.second.Enter([this] { RemoveRedirect(commands_).IgnoreError(); });
    redirected_.erase(guest.first);
    return true;
  });
}

absl::Status DnsRedirect::Reconcile(const NetworkState& state,
                                    const ContainerNamespaces& namespaces) {
  ReleaseGuests(namespaces);
  const auto has_engine_names = [](const auto& one) {
    return one.second.engine_members.has_value();
  };
  const bool replaces_engine =
      !expects_successor_ && std::ranges::any_of(state.networks, has_engine_names);
  absl::Status first_failure;
  for (const Ipv4 address : state.local) {
    const auto found = namespaces.find(address);
    if (found == namespaces.end()) continue;
    const NetworkNamespace& space = found->second;
    // A container can get the rule by mistake, while the state still describes its predecessor.
    const ContainerDns settings = DnsSettingsOf(state, address);
    const bool wanted = !settings.uses_engine_dns || replaces_engine;
    const auto known = redirected_.find(address);
    if (wanted == (known != redirected_.end() && known->second == space.port)) continue;
    absl::Status status;
    const auto change = [&] {
      status = wanted ? AddRedirect(commands_, address, state.subnet.gateway())
                      : RemoveRedirect(commands_);
      if (!settings.is_guest) return;
      guests_[address] = space;
      status.Update(AddClusterRoutes(commands_, state));
    };
    if (!space.Enter(change)) continue;  // The container has ended.
    if (!status.ok()) {
      first_failure.Update(absl::FailedPreconditionError(
          absl::StrCat("cannot set up the name server 127.0.0.11 in the container at ",
                       address.Text(), ": ", status.message())));
    } else if (wanted) {
      redirected_[address] = space.port;
    } else {
      redirected_.erase(address);
    }
  }
  return first_failure;
}

}  // namespace keelson::net
