// Copies between a socket and a call of proto/agents/relay.proto. Both ends of the call use it.
#pragma once

#include <sys/socket.h>

#include <cerrno>
#include <string>
#include <string_view>
#include <thread>

#include "proto/agents/relay.grpc.pb.h"

namespace keelson::api {

// Returns false if the connection has ended.
inline bool SendToSocket(int socket, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return true;
}

// Blocks until either side ends, and then ends the other one.
template <typename CallContext, typename Stream>
void RelayBytes(int socket, CallContext& context, Stream& stream) {
  constexpr size_t kPartBytes = 256 << 10;
  std::thread to_socket([&] {
    agents::v1::RelayedBytes part;
    while (stream.Read(&part) && SendToSocket(socket, part.data())) {
    }
    ::shutdown(socket, SHUT_RDWR);
  });
  std::string buffer(kPartBytes, '\0');
  agents::v1::RelayedBytes part;
  while (true) {
    const ssize_t count = ::recv(socket, buffer.data(), buffer.size(), 0);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) break;
    part.set_data(buffer.data(), static_cast<size_t>(count));
    if (!stream.Write(part)) break;
  }
  ::shutdown(socket, SHUT_RDWR);
  context.TryCancel();
  to_socket.join();
}

}  // namespace keelson::api
