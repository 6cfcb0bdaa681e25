#include "cluster/net/ports/client_address.h"

#include <arpa/inet.h>

#include <algorithm>

namespace keelson::net {
namespace {

constexpr Subnet kLoopbackBlock{{0x7f000000}, 8};

// One subscriber has a whole /64, so its addresses share a substitute: a ban or a rate limit then
// holds. Every host computes the same one, by FNV-1a.
Ipv4 SubstituteFor(const in6_addr& address) {
  constexpr size_t kPrefixBytes = 8;
  uint32_t hash = 2166136261U;
  for (size_t i = 0; i < kPrefixBytes; ++i) hash = (hash ^ address.s6_addr[i]) * 16777619U;
  return {kSubstituteBlock.base.bits | ((hash ^ hash >> 16) & ~kSubstituteBlock.mask().bits)};
}

}  // namespace

ClientAddresses::ClientAddresses(const NetworkState& state)
    : prefix_(state.subnet.prefix), host_subnets_{state.subnet} {
  for (const RemoteHost& host : state.hosts) host_subnets_.insert(host.subnet);
}

std::optional<Ipv4> ClientAddresses::ShownFor(const SocketAddress& client,
                                              const PublishedPort& port) const {
  // Servers accept the header of the PROXY protocol only from the addresses of their proxies.
  if (port.proxy_protocol) return std::nullopt;
  const std::optional<Ipv4> address = client.ipv4();
  if (!address) {
    if (IN6_IS_ADDR_LOOPBACK(&client.v6.sin6_addr)) return std::nullopt;
    return SubstituteFor(client.v6.sin6_addr);
  }
  // A client of DHCP has no address yet.
  if (*address == Ipv4()) return kSubstituteBlock.base;
  // The container's replies to these addresses would not pass its host. Under Docker, too, the
  // container sees its gateway in their place.
  const bool is_neighbour =
      kLoopbackBlock.Contains(*address) ||
      host_subnets_.contains(Subnet::Around(*address, prefix_)) ||
      std::ranges::any_of(port.engine_subnets,
                          [&address](const Subnet& subnet) { return subnet.Contains(*address); });
  return is_neighbour ? std::nullopt : address;
}

bool SendClientAddress(int socket, Ipv4 address, uint16_t flow) {
  const struct {
    uint8_t type;
    uint8_t length;
    uint16_t flow;
    uint32_t address;
  } option{kClientOptionType, kClientOptionBytes, htons(flow), htonl(address.bits)};
  static_assert(sizeof option == kClientOptionBytes);
  return ::setsockopt(socket, IPPROTO_IP, IP_OPTIONS, &option, sizeof option) == 0;
}

void StopSendingClientAddress(int socket) {
  ::setsockopt(socket, IPPROTO_IP, IP_OPTIONS, nullptr, 0);
}

}  // namespace keelson::net
