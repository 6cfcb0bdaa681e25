#include "cluster/agent/network/local_networks.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/agent/network/host_links.h"
#include "cluster/agent/network/host_subnet.h"
#include "cluster/agent/tasks/names.h"
#include "cluster/model/codec.h"
#include "cluster/model/digest.h"
#include "cluster/net/ipv4.h"

namespace keelson::agent {
namespace {

using net::Subnet;

std::optional<std::string> UnlessEmpty(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

// IPv6 pools are ignored.
std::vector<engine::AddressPool> PoolsOf(const model::NetworkSpec& network) {
  std::vector<engine::AddressPool> pools;
  for (const model::AddressPool& pool : network.ipam.config) {
    if (pool.subnet.empty() || absl::StrContains(pool.subnet, ':')) continue;
    pools.push_back(
        {pool.subnet, UnlessEmpty(pool.ip_range), UnlessEmpty(pool.gateway), pool.aux_addresses});
  }
  return pools;
}

// Returns null unless `name` is a local network of the allocation.
const model::NetworkSpec* FindLocalNetwork(const model::Allocation& allocation,
                                           const std::string& name) {
  const auto found = allocation.networks.find(name);
  return found != allocation.networks.end() && !PoolsOf(found->second).empty() ? &found->second
                                                                               : nullptr;
}

// The name sorts after "keelson", because a container in several networks has its default route in
// the first. It includes a hash of the stored definition, so a changed network is a new network.
std::string EngineNameOf(const std::string& name, const model::NetworkSpec& network) {
  constexpr size_t kHashBytes = 3;
  return absl::StrCat(kOverlayNetwork, ".", name, ".",
                      model::HexDigest(model::EncodeText(network), kHashBytes));
}

// Accepts host bits, as engines do: "172.28.5.1/16".
std::optional<Subnet> ReadSubnet(const std::string& text) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits('/', 1));
  const auto address = net::Ipv4::Parse(parts.first);
  int prefix = 0;
  if (!address || !absl::SimpleAtoi(parts.second, &prefix) || prefix < 0 || prefix > 32) {
    return std::nullopt;
  }
  return Subnet::Around(*address, prefix);
}

// Describes whatever uses addresses of `wanted` on this host.
std::optional<std::string> FindOverlap(const Subnet& wanted,
                                       const std::vector<engine::Network>& networks,
                                       const std::string& gateway) {
  for (const engine::Network& network : networks) {
    for (const std::string& text : network.subnets) {
      const auto subnet = ReadSubnet(text);
      if (!subnet || !wanted.Overlaps(*subnet)) continue;
      const auto label = network.labels.find(kNetworkLabel);
      return absl::StrCat("the network ",
                          label != network.labels.end() ? label->second : network.name, " (",
                          subnet->Text(), ")");
    }
  }
  for (const HostLink& link : HostLinks()) {
    const Subnet subnet = Subnet::Around(link.address, link.prefix);
    if (wanted.Overlaps(subnet)) return absl::StrCat("the host's ", link.name, " ", subnet.Text());
  }
  // The overlay network is a /16.
  const auto own = net::Ipv4::Parse(gateway);
  if (own && wanted.Overlaps(Subnet::Around(*own, 16))) return "the overlay network (--network)";
  return std::nullopt;
}

}  // namespace

bool Attachments::Contains(const std::string& network) const {
  return std::any_of(local.begin(), local.end(),
                     [&network](const auto& endpoint) { return endpoint.network == network; });
}

Attachments AttachmentsOf(const model::Allocation& allocation) {
  Attachments attachments;
  for (const auto& [name, attachment] : allocation.spec->networks) {
    const model::NetworkSpec* const network = FindLocalNetwork(allocation, name);
    if (network == nullptr) {
      if (!attachments.overlay_mac) attachments.overlay_mac = UnlessEmpty(attachment.mac_address);
      if (!attachments.overlay_interface)
        attachments.overlay_interface = UnlessEmpty(attachment.interface_name);
      continue;
    }
    engine::EndpointSettings endpoint{.network = EngineNameOf(name, *network),
                                      .address = UnlessEmpty(attachment.ipv4_address),
                                      .mac = UnlessEmpty(attachment.mac_address),
                                      .interface = UnlessEmpty(attachment.interface_name)};
    for (const std::string& alias : DnsNamesOf(allocation, attachment)) {
      endpoint.aliases.push_back(alias);
      endpoint.aliases.push_back(absl::StrCat(alias, ".", name));
    }
    attachments.local.push_back(std::move(endpoint));
  }
  attachments.overlay =
      attachments.local.empty() || attachments.local.size() < allocation.spec->networks.size();
  return attachments;
}

std::optional<std::string> EngineNetworkOf(const model::Allocation& allocation,
                                           const std::string& network) {
  const model::NetworkSpec* const spec = FindLocalNetwork(allocation, network);
  return spec != nullptr ? std::optional(EngineNameOf(network, *spec)) : std::nullopt;
}

std::vector<Subnet> EngineSubnetsOf(const model::Allocation& allocation) {
  std::vector<Subnet> subnets;
  for (const auto& [name, network] : allocation.networks) {
    for (const model::AddressPool& pool : network.ipam.config) {
      if (const auto subnet = ReadSubnet(pool.subnet)) subnets.push_back(*subnet);
    }
  }
  return subnets;
}

void SetNetworkOptions(const Attachments& attachments, const std::string& gateway,
                       engine::ContainerOptions& options) {
  if (attachments.overlay) {
    options.endpoint = {.network = kOverlayNetwork,
                        .mac = attachments.overlay_mac,
                        .interface = attachments.overlay_interface};
    // The engine resolves the names of the local networks, and forwards other names to the host.
    options.nameserver = gateway;
    return;
  }
  KEELSON_CHECK(!attachments.local.empty(), "a container is in at least one network");
  options.endpoint = attachments.local.front();
  options.forward_address = gateway;
}

LocalNetworks::LocalNetworks(client::EventLoop loop, engine::Link& link)
    : loop_(std::move(loop)), link_(link) {}

// The containers of an application arrive together. They take turns, so that only the first one
// creates the networks.
client::Future<Done> LocalNetworks::CreateMissing(model::Allocation allocation,
                                                  std::string gateway) {
  turns_.emplace_back(loop_);
  if (turns_.size() > 1) KEELSON_AWAIT(turns_.back().GetFuture());
  KEELSON_AWAIT_RESULT(created, CreateMissingInTurn(allocation, gateway));
  turns_.pop_front();
  if (!turns_.empty()) turns_.front().Set(Done());
  co_return created;
}

client::Future<Done> LocalNetworks::CreateMissingInTurn(const model::Allocation& allocation,
                                                        const std::string& gateway) {
  for (const auto& [name, attachment] : allocation.spec->networks) {
    const model::NetworkSpec* const network = FindLocalNetwork(allocation, name);
    if (network == nullptr) {
      if (attachment.ipv4_address.empty()) continue;
      const auto declared = allocation.networks.find(name);
      if (declared != allocation.networks.end() && declared->second.external) {
        co_return absl::FailedPreconditionError(absl::StrCat(
            "network ", name, " declared as external, but could not be found with a subnet for ",
            attachment.ipv4_address, ": deploy the application that defines it first"));
      }
      co_return absl::FailedPreconditionError(absl::StrCat(
          "the network ", name, " has no subnet for the address ", attachment.ipv4_address,
          ": give it one, such as `ipam: {config: [{subnet: 172.28.0.0/16}]}`"));
    }
    if (!network->host.empty()) {
      co_return absl::FailedPreconditionError(absl::StrCat(
          "the network ", name, " has its own subnet, so it exists only on ", network->host));
    }
    KEELSON_AWAIT_RESULT(known, link_.Run(engine::InspectNetwork(EngineNameOf(name, *network))));
    if (known.ok()) continue;
    if (!engine::IsEngineError(known.status())) co_return known.status();
    KEELSON_AWAIT_OK(Create(name, *network, gateway));
  }
  co_return Done();
}

client::Future<Done> LocalNetworks::Create(const std::string& name,
                                           const model::NetworkSpec& network,
                                           const std::string& gateway) {
  const engine::BridgeNetwork bridge{.name = EngineNameOf(name, network),
                                     .internal = network.internal,
                                     .pools = PoolsOf(network),
                                     .labels = {{kNetworkLabel, name}}};
  KEELSON_AWAIT_VALUE(existing, link_.Run(engine::ListNetworks()));
  for (const engine::AddressPool& pool : bridge.pools) {
    const auto subnet = ReadSubnet(pool.subnet);
    const auto overlap = subnet ? FindOverlap(*subnet, existing, gateway) : std::nullopt;
    if (!overlap) continue;
    co_return absl::FailedPreconditionError(absl::StrCat("the network ", name,
                                                         " can't be on this host: its subnet ",
                                                         pool.subnet, " overlaps with ", *overlap));
  }
  KEELSON_AWAIT_RESULT(created, link_.Run(engine::CreateNetwork(bridge)));
  may_have_networks_ = true;  // Only now: a sweep during the request has seen none.
  if (!engine::IsEngineError(created.status())) co_return created;
  co_return absl::Status(created.status().code(), absl::StrCat("can't create the network ", name,
                                                               ": ", created.status().message()));
}

client::Future<Done> LocalNetworks::Connect(model::Allocation allocation,
                                            engine::Container container) {
  const Attachments attachments = AttachmentsOf(allocation);
  for (const engine::EndpointSettings& endpoint : attachments.local) {
    if (container.networks.contains(endpoint.network)) continue;
    KEELSON_AWAIT_OK(link_.Run(engine::ConnectContainer(container.id, endpoint)));
  }
  co_return Done();
}

client::Future<Done> LocalNetworks::Reconnect(model::Allocation allocation,
                                              engine::Container container) {
  Attachments attachments = AttachmentsOf(allocation);
  if (attachments.overlay) {
    attachments.local.push_back({.network = kOverlayNetwork,
                                 .address = container.address,
                                 .mac = attachments.overlay_mac,
                                 .interface = attachments.overlay_interface});
  }
  for (const engine::EndpointSettings& endpoint : attachments.local) {
    KEELSON_AWAIT_OK(link_.Run(engine::ConnectContainer(container.id, endpoint)));
  }
  co_return Done();
}

client::Future<Done> LocalNetworks::RemoveUnused(
    std::function<bool(const std::string& network)> is_used) {
  if (!std::exchange(may_have_networks_, false)) co_return Done();
  KEELSON_AWAIT_RESULT(networks, link_.Run(engine::ListNetworks(kNetworkLabel)));
  if (!networks.ok() || !networks->empty()) may_have_networks_ = true;
  if (!networks.ok()) co_return networks.status();
  for (const engine::Network& network : *networks) {
    // If a stopping container is still attached, the removal fails and the next call repeats it.
    if (!is_used(network.name)) KEELSON_AWAIT(link_.Run(engine::RemoveNetwork(network.id)));
  }
  co_return Done();
}

}  // namespace keelson::agent
