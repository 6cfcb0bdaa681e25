#include "cluster/net/dns_redirect.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/owned_fd.h"
#include "cluster/net/commands.h"
#include "cluster/net/network_state.h"

namespace keelson::net {
namespace {

// The priority of `output` precedes that of the engine's own rule. A packet from a loopback address
// can leave only with route_localnet, which would also let other containers reach this one's
// loopback addresses; `prerouting` prevents that.
constexpr char kRedirectRules[] = R"(table ip keelson-dns
delete table ip keelson-dns
table ip keelson-dns {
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

// REQUIRES: the thread is in the container's namespace.
absl::Status Redirect(Commands& commands, Ipv4 address, Ipv4 gateway) {
  constexpr char kSetting[] = "/proc/sys/net/ipv4/conf/all/route_localnet";
  const OwnedFd setting(::open(kSetting, O_WRONLY | O_CLOEXEC));
  if (!setting.ok()) return absl::FailedPreconditionError(absl::StrCat("cannot open ", kSetting));
  // The setting comes first, because queries would fail between the rules and the setting. It is
  // withdrawn if the rules that guard it fail.
  setting.WriteAll("1");
  const std::string rules = absl::StrReplaceAll(
      kRedirectRules, {{"GATEWAY", gateway.Text()}, {"ADDRESS", address.Text()}});
  absl::Status status = commands.Run({"nft", "-f", "-"}, rules).status();
  if (!status.ok()) OwnedFd(::open(kSetting, O_WRONLY | O_CLOEXEC)).WriteAll("0");
  return status;
}

bool UsesEngineDns(const NetworkState& state, Ipv4 address) {
  return std::any_of(
      state.container_dns.begin(), state.container_dns.end(),
      [address](const ContainerDns& dns) { return dns.address == address && dns.uses_engine_dns; });
}

}  // namespace

std::vector<std::string> DnsRedirect::Reconcile(const NetworkState& state,
                                                const ContainerNamespaces& namespaces) {
  std::vector<std::string> problems;
  for (const Ipv4 address : state.local) {
    const auto found = namespaces.find(address);
    if (found == namespaces.end() || UsesEngineDns(state, address)) continue;
    const NetworkNamespace& space = found->second;
    if (redirected_[address] == space.port) continue;
    absl::Status status;
    if (!space.Enter([&] { status = Redirect(commands_, address, state.subnet.gateway()); })) {
      continue;  // The container has ended.
    }
    if (status.ok()) {
      redirected_[address] = space.port;
    } else if (problems.empty()) {
      problems.push_back(absl::StrCat("cannot redirect 127.0.0.11 in the container at ",
                                      address.Text(), ": ", status.message()));
    }
  }
  return problems;
}

}  // namespace keelson::net
