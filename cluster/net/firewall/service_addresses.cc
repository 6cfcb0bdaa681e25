#include "cluster/net/firewall/service_addresses.h"

namespace keelson::net {

Ipv4 ServiceAddressOf(const Subnet& range, int64_t number) {
  const Ipv4 base = number < 256 ? range.base : kOverflowBlock.base;
  return {base.bits + static_cast<uint16_t>(number)};
}

bool IsServiceAddress(const Subnet& range, Ipv4 address) {
  return Subnet{range.base, 24}.Contains(address) || kOverflowBlock.Contains(address);
}

ServiceTargets TargetsOf(const NetworkState& state) {
  ServiceTargets targets;
  std::map<Ipv4, std::set<Ipv4>> ready, running;
  for (const auto& [name, network] : state.networks) {
    for (const Service& service : network.services) {
      targets.by_service[service.address];
      if (service.down) targets.down.insert(service.address);
    }
    for (const Member& member : network.members) {
      targets.present.insert(member.address);
      if (member.runs && member.service_address)
        (member.ready ? ready : running)[*member.service_address].insert(member.address);
    }
  }
  for (auto& [address, containers] : targets.by_service) {
    containers = ready.contains(address) ? ready[address] : running[address];
  }
  return targets;
}

}  // namespace keelson::net
