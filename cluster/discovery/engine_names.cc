#include "cluster/discovery/engine_names.h"

#include "cluster/agent/network/local_networks.h"
#include "cluster/agent/tasks/names.h"

namespace keelson::discovery {
namespace {

std::optional<net::Ipv4> AddressInNetwork(const engine::Container& container,
                                          const std::string& network) {
  const auto found = container.addresses.find(network);
  return found != container.addresses.end() ? net::Ipv4::Parse(found->second) : std::nullopt;
}

}  // namespace

void AddEngineNames(const agent::Allocations& allocations, const FindContainer& find,
                    const EngineMembers& foreign, net::NetworkState& state) {
  for (const auto& [id, allocation] : allocations) {
    for (const auto& [name, attachment] : allocation.spec->networks) {
      const std::optional<std::string> in_engine = agent::EngineNetworkOf(allocation, name);
      const auto network = state.networks.find(name);
      if (!in_engine || network == state.networks.end()) continue;
      std::optional<std::vector<net::Member>>& members = network->second.engine_members;
      if (!members) {
        const auto others = foreign.find(*in_engine);
        members = others != foreign.end() ? others->second : std::vector<net::Member>();
      }
      const std::optional<engine::Container> container = find(id);
      const auto address = container ? AddressInNetwork(*container, *in_engine) : std::nullopt;
      if (!address) continue;
      // As under Docker, a name leads to every running container, and so does its host name.
      std::vector<std::string> names = agent::DnsNamesOf(allocation, attachment);
      if (!container->hostname.empty()) names.insert(names.begin() + 1, container->hostname);
      members->push_back({*address, std::move(names), allocation.service(), /*ready=*/true});
    }
  }
}

}  // namespace keelson::discovery
