#include "cluster/discovery/dns_state.h"

#include "absl/algorithm/container.h"
#include "cluster/model/endpoint_index.h"
#include "cluster/registry/catalog.h"

namespace keelson::discovery {
namespace {

std::optional<net::TargetAddress> DnsTargetOf(const std::optional<registry::Address>& address) {
  const auto ip = address ? net::Ipv4::Parse(address->ip) : std::nullopt;
  if (!ip) return std::nullopt;
  return net::TargetAddress{*ip, static_cast<uint16_t>(address->port.value_or(0))};
}

}  // namespace

void AddRegistry(const model::ClusterView& view, net::NetworkState& state) {
  const auto is_here = [&state](const auto& network) {
    return state.networks.contains(network.first);
  };
  const auto is_needed = [&](const model::Allocation& allocation) {
    return state.registry_dns || model::ConcernsAllHosts(*allocation.spec) ||
           absl::c_any_of(allocation.spec->networks, is_here);
  };
  for (const auto& [service, instances] : registry::CatalogOf(view, is_needed)) {
    for (const registry::Instance& one : instances) {
      const auto target = DnsTargetOf(one.address);
      if (one.problem || !target) continue;
      const auto protocol = one.protocol == "udp" ? net::Protocol::kUdp : net::Protocol::kTcp;
      state.registry[service].push_back(
          {*target, DnsTargetOf(one.published), protocol, one.tags, one.leader});
    }
  }
}

}  // namespace keelson::discovery
