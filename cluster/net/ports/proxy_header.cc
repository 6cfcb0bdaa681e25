#include "cluster/net/ports/proxy_header.h"

#include <string_view>

namespace keelson::net {
namespace {

constexpr std::string_view kSignature = {"\r\n\r\n\0\r\nQUIT\n", 12};

void AppendPart(std::string& out, size_t value) {
  out += static_cast<char>(value >> 8);
  out += static_cast<char>(value);
}

std::string AddressBytes(const SocketAddress& address, bool as_ipv4) {
  std::string bytes;
  if (as_ipv4) {
    const uint32_t bits = address.ipv4().value_or(Ipv4()).bits;
    AppendPart(bytes, bits >> 16);
    AppendPart(bytes, bits & 0xffff);
    return bytes;
  }
  return std::string(reinterpret_cast<const char*>(&address.v6.sin6_addr), sizeof(in6_addr));
}

}  // namespace

std::string ProxyHeader(Protocol protocol, const SocketAddress& client,
                        const SocketAddress& local) {
  const bool as_ipv4 = client.ipv4().has_value();
  std::string header(kSignature);
  header += '\x21';  // version 2, on behalf of a client
  const int family = as_ipv4 ? 0x10 : 0x20;
  header += static_cast<char>(family | (protocol == Protocol::kTcp ? 1 : 2));
  const std::string addresses = AddressBytes(client, as_ipv4) + AddressBytes(local, as_ipv4);
  AppendPart(header, addresses.size() + 4);
  header += addresses;
  AppendPart(header, client.port());
  AppendPart(header, local.port());
  return header;
}

}  // namespace keelson::net
