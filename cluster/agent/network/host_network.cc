#include "cluster/agent/network/host_network.h"

#include <arpa/inet.h>

#include <algorithm>
#include <bit>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/view.h"
#include "cluster/agent/network/host_subnet.h"
#include "cluster/agent/network/local_networks.h"

namespace keelson::agent {
namespace {

const OtherNetwork* FindOtherNetwork(const HostNetwork& host, const net::Subnet& range,
                                     const net::Subnet& subnet) {
  for (const OtherNetwork& other : host.others) {
    if (other.subnet.Overlaps(subnet) && !other.subnet.Contains(range)) return &other;
  }
  return nullptr;
}

// Returns a problem if the host's value of a flag is not the cluster's: that of most live hosts.
// Of two equally common values, that of the host with the lower subnet counts, which joined first.
// So a new host with a wrong flag does not make the others fail.
std::optional<std::string> CheckAgreement(const model::ClusterView& view, const std::string& host,
                                          const char* flag,
                                          std::string (*value_of)(const model::HostInfo& info)) {
  struct Votes {
    int hosts = 0;
    int64_t first_subnet = 0;
    std::string first_host = {};
  };
  std::map<std::string, Votes> by_value;
  std::string own;
  for (const auto& [name, other] : view.hosts()) {
    if (!other.info || other.info->subnet == 0 || (!other.live && name != host)) continue;
    const std::string value = value_of(*other.info);
    if (name == host) own = value;
    if (value.empty()) continue;
    Votes& votes = by_value[value];
    if (votes.hosts++ > 0 && votes.first_subnet < other.info->subnet) continue;
    votes.first_subnet = other.info->subnet;
    votes.first_host = name;
  }
  const auto common = std::max_element(by_value.begin(), by_value.end(), [](auto& a, auto& b) {
    return std::tuple(a.second.hosts, b.second.first_subnet) <
           std::tuple(b.second.hosts, a.second.first_subnet);
  });
  if (own.empty() || common->first == own) return std::nullopt;
  return absl::StrCat("this host has ", flag, " ", own, ", but ", common->second.first_host,
                      " has ", common->first, ": give all hosts the same value");
}

std::string VxlanPortOf(const model::HostInfo& info) {
  return absl::StrCat(info.vxlan_port != 0 ? info.vxlan_port : net::kDefaultVxlanPort);
}

std::string RangeOf(const model::HostInfo& info) { return info.range; }

}  // namespace

std::vector<OtherNetwork> ReadRoutes(std::string_view text) {
  constexpr size_t kMaskColumn = 7;
  std::vector<OtherNetwork> routes;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(text), '\n')) {
    const std::vector<std::string> columns = absl::StrSplit(line, '\t');
    uint32_t destination = 0, gateway = 0, mask = 0;
    if (columns.size() <= kMaskColumn || !absl::SimpleHexAtoi(columns[1], &destination) ||
        !absl::SimpleHexAtoi(columns[2], &gateway) ||
        !absl::SimpleHexAtoi(columns[kMaskColumn], &mask)) {
      continue;
    }
    routes.push_back({columns[0], {{ntohl(destination)}, std::popcount(mask)}});
    if (gateway != 0) routes.push_back({columns[0], {{ntohl(gateway)}, 32}});
  }
  return routes;
}

std::vector<int64_t> OccupiedSubnets(const HostNetwork& host, const std::string& range) {
  const int64_t subnets = SubnetsIn(range);
  std::vector<int64_t> occupied;
  const auto whole = net::Subnet::Parse(range);
  for (int64_t number = 0; whole && number < subnets; ++number) {
    const auto subnet = net::Subnet::Parse(HostSubnet(range, number).Cidr());
    if (subnet && FindOtherNetwork(host, *whole, *subnet) != nullptr) occupied.push_back(number);
  }
  return occupied;
}

std::vector<std::string> CheckHostNetwork(const HostNetwork& host, const model::ClusterView& view,
                                          net::NetworkState& state) {
  std::vector<std::string> problems;
  if (!host.has_address && !state.hosts.empty()) {
    problems.push_back(absl::StrCat(
        "no device of this host has the address ", host.address,
        ": give it back if you can. Otherwise run `kvctl node rm --force ", state.host,
        "` and `kvctl node add ", state.host,
        "=root@NEW-ADDRESS`. On a host that was set up by hand, correct --address, or omit it"));
  }
  for (const auto& problem : {CheckAgreement(view, state.host, "--vxlan-port", VxlanPortOf),
                              CheckAgreement(view, state.host, "--network", RangeOf)}) {
    if (problem) problems.push_back(*problem);
  }
  const auto check_overlap = [&](const std::string& owner, const net::Subnet& subnet) {
    const OtherNetwork* const other = FindOtherNetwork(host, state.range, subnet);
    if (other == nullptr) return false;
    problems.push_back(absl::StrCat(
        "the subnet ", subnet.Text(), " of ", owner, " overlaps with ", other->subnet.Text(),
        " on ", other->device, ": give all hosts another --network, or let ", owner,
        " leave the cluster (`kvagent leave`, `kvctl node rm`) and join again"));
    return true;
  };
  check_overlap(state.host, state.subnet);
  std::erase_if(state.hosts,
                [&](const net::RemoteHost& peer) { return check_overlap(peer.name, peer.subnet); });
  return problems;
}

void AddContainerSettings(const Allocations& allocations, const TaskStatuses& statuses,
                          net::NetworkState& state) {
  std::set<std::string> engine_networks;
  for (const auto& [id, status] : statuses) {
    const auto allocation = allocations.find(id);
    if (allocation == allocations.end()) continue;
    const Attachments attachments = AttachmentsOf(allocation->second);
    for (const engine::EndpointSettings& endpoint : attachments.local) {
      if (status.running) engine_networks.insert(endpoint.network);
    }
    const auto address = net::Ipv4::Parse(status.address);
    const std::vector<std::string>& dns = allocation->second.spec->resolver.dns;
    const model::StringMap& links = allocation->second.spec->registry_links;
    if (address && attachments.overlay &&
        (!dns.empty() || !attachments.local.empty() || !links.empty())) {
      state.container_dns.push_back({*address, dns, !attachments.local.empty(), links});
    }
  }
  state.engine_networks.assign(engine_networks.begin(), engine_networks.end());
}

}  // namespace keelson::agent
