// Finds the instances that a name below service.keelson stands for (docs/network/registry.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/net/dns/dns_names.h"

namespace keelson::net {

// Returns the part of `name` before the domain, or nothing for a name of another domain. The alias
// of a link of the container at `asker` counts as the name of its service.
std::optional<std::string> RegistryNameOf(const NetworkState& state, std::string_view name,
                                          Ipv4 asker);

// Returns the healthy instances, each with the address that `asker` can reach. The port is 0 if it
// is unknown.
std::vector<TargetAddress> FindInstances(const DnsNames& names, std::string_view name, Ipv4 asker);

// The name that an SRV record gives for an address: 192-0-2-7.addr.service.keelson.
std::string RegistryTargetOf(Ipv4 address);

}  // namespace keelson::net
