// The file resolv.conf(5): that of the host, and that of a container.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/net/ipv4.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {

// 127.0.0.11, the address at which programs expect Docker's name server.
inline constexpr Ipv4 kEngineDns{0x7f00000b};
inline constexpr uint16_t kDnsPort = 53;

struct NameserverAddress {
  SocketAddress address;
  std::string zone = {};  // the interface of a link-local IPv6 address
};

// Accepts IP, IP:PORT and [IP]:PORT. An IPv6 address may have a zone: "fe80::1%eth0".
std::optional<NameserverAddress> ParseNameserver(std::string_view text);

struct ResolvConf {
  std::vector<std::string> nameservers = {};
  std::vector<std::string> search = {};
  std::vector<std::string> options = {};

  friend bool operator==(const ResolvConf&, const ResolvConf&) = default;
};

// Skips comments, unknown keywords and invalid addresses, as the C library does.
ResolvConf ParseResolvConf(std::string_view text);
std::string ToText(const ResolvConf& conf);

// Returns the file of a container that asks `nameserver`. As in Docker, the service's search
// domains and options each replace those of the host, and the search domain "." means none.
ResolvConf ContainerResolvConf(Ipv4 nameserver, const ResolvConf& host, const ResolvConf& service);

}  // namespace keelson::net
