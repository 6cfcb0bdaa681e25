// Opens a blocking TCP connection.
#pragma once

#include <netinet/tcp.h>

#include <cerrno>
#include <string>
#include <system_error>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/os.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {

// `address` is IP:PORT. The error is Unavailable, and has only the cause.
inline absl::StatusOr<OwnedFd> ConnectTcp(const std::string& address, absl::Duration timeout) {
  constexpr timeval kNoTimeout{};
  constexpr int kOn = 1;
  const auto target = SocketAddress::WithPort(address, 0);
  if (!target) return absl::UnavailableError("it is not an IP address with a port");
  const timeval limit = absl::ToTimeval(timeout);
  OwnedFd socket = os::Socket(target->any.sa_family, SOCK_STREAM);
  ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  if (::connect(socket.get(), &target->any, target->size) != 0) {
    return absl::UnavailableError(
        std::generic_category().message(errno == EINPROGRESS ? ETIMEDOUT : errno));
  }
  ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &kNoTimeout, sizeof kNoTimeout);
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof kOn);
  return socket;
}

}  // namespace keelson::net
