// Passes the address of a published port's client on to the container.
//
// The port proxy connects to the container from the host's own address, and writes the client's
// address into an IP option. The container's host translates the source of the flow to that address
// (firewall/firewall.cc). Between the hosts, the packets thus have only addresses of the cluster,
// as WireGuard requires, and the replies find the host that has accepted the client.
//
//   byte 0   type: 158, which RFC 4727 reserves for experiments; fragments get a copy
//   byte 1   length: 8
//   2 to 3   the number of a UDP flow, or 0 for TCP
//   4 to 7   the address
//
// A host of an older version ignores the option.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "cluster/net/network_state.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {

inline constexpr uint8_t kClientOptionType = 158;
inline constexpr uint8_t kClientOptionBytes = 8;

// For the clients whose own address a container cannot see. RFC 7526 has retired this block of
// 6to4. The larger unused blocks, such as 240.0.0.0/4, count as private for Python and Symfony.
inline constexpr Subnet kSubstituteBlock{{0xc0586300}, 24};  // 192.88.99.0/24

// Decides which address a container sees of a client.
class ClientAddresses {
 public:
  ClientAddresses() = default;
  explicit ClientAddresses(const NetworkState& state);

  // Returns nothing if the container is to see the host's address.
  std::optional<Ipv4> ShownFor(const SocketAddress& client, const PublishedPort& port) const;

 private:
  int prefix_ = 32;
  std::set<Subnet> host_subnets_;
};

// Puts the option into all further packets of an IPv4 socket. False if the process lacks
// CAP_NET_RAW. Two UDP flows that use the same local port one after the other need different
// numbers other than 0, or the container's host would take the second client for the first.
bool SendClientAddress(int socket, Ipv4 address, uint16_t flow = 0);

// A TCP connection needs the option only until it is established.
void StopSendingClientAddress(int socket);

}  // namespace keelson::net
