#include "cluster/net/process/socket_stock.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "cluster/net/ports/port_sharing.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {
namespace {

// Room for some thousands of datagrams that come at once.
constexpr int kUdpBytes = 4 << 20;

void Switch(int socket, int level, int option, int value) {
  ::setsockopt(socket, level, option, &value, sizeof value);
}

SocketStock::Opened OpenAt(Protocol protocol, const SocketAddress& address,
                           SocketStock::Sharing sharing) {
  const int family = address.any.sa_family;
  const int type = (protocol == Protocol::kTcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK;
  OwnedFd socket(::socket(family, type | SOCK_CLOEXEC, 0));
  if (!socket.ok()) return {OwnedFd(), errno};
  if (protocol == Protocol::kTcp) {
    Switch(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1);
    PrepareTcp(socket.get());
  }
  Switch(socket.get(), IPPROTO_IP, IP_FREEBIND, 1);
  if (family == AF_INET6) Switch(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, 0);
  if (protocol == Protocol::kUdp) Switch(socket.get(), SOL_SOCKET, SO_RCVBUFFORCE, kUdpBytes);
  // Datagrams come with the address that they were sent to.
  if (protocol == Protocol::kUdp && family == AF_INET6) {
    Switch(socket.get(), IPPROTO_IPV6, IPV6_RECVPKTINFO, 1);
  } else if (protocol == Protocol::kUdp) {
    Switch(socket.get(), IPPROTO_IP, IP_PKTINFO, 1);
  }
  if (sharing == SocketStock::Sharing::kWithOwnSockets)
    Switch(socket.get(), SOL_SOCKET, SO_REUSEPORT, 1);
  if (::bind(socket.get(), &address.any, address.size) != 0) return {OwnedFd(), errno};
  if (protocol == Protocol::kTcp && ::listen(socket.get(), SOMAXCONN) != 0) {
    return {OwnedFd(), errno};
  }
  return {std::move(socket)};
}

}  // namespace

std::string SocketName(Protocol protocol, std::string_view ip, uint16_t port) {
  return absl::StrCat(TextOf(protocol), "/", ToAbsl(ip), "/", port);
}

void PrepareTcp(int socket) {
  Switch(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  Switch(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  Switch(socket, IPPROTO_TCP, TCP_KEEPIDLE, 60);
  Switch(socket, IPPROTO_TCP, TCP_KEEPINTVL, 15);
  Switch(socket, IPPROTO_TCP, TCP_KEEPCNT, 4);
}

OwnedFd SocketStock::Take(const std::string& name) {
  const auto found = handed_on_.find(name);
  if (found == handed_on_.end()) return OwnedFd();
  OwnedFd socket = std::move(found->second);
  handed_on_.erase(found);
  return socket;
}

SocketStock::Opened SocketStock::Open(Protocol protocol, const std::string& ip, uint16_t port,
                                      Sharing sharing) {
  if (OwnedFd known = Take(SocketName(protocol, ip, port)); known.ok()) return {std::move(known)};
  if (sharing == Sharing::kWithOwnSockets && !OfferOwnPort(protocol, port))
    sharing = Sharing::kNone;
  if (!ip.empty())
    return OpenAt(protocol, SocketAddress::Of(ip, port).value_or(SocketAddress()), sharing);
  SocketAddress all;
  all.v6.sin6_family = AF_INET6;
  all.v6.sin6_port = htons(port);
  Opened opened = OpenAt(protocol, all, sharing);
  const bool without_ipv6 = opened.error == EAFNOSUPPORT || opened.error == EADDRNOTAVAIL;
  return without_ipv6 ? OpenAt(protocol, SocketAddress(Ipv4{0}, port), sharing) : std::move(opened);
}

}  // namespace keelson::net
