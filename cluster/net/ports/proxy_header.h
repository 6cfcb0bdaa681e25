// The PROXY protocol, version 2: tells a server who its client really is.
#pragma once

#include <string>

#include "cluster/net/network_state.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {

// The bytes that go before a connection's first, and before each datagram. `local` is the address
// that the client spoke to.
std::string ProxyHeader(Protocol protocol, const SocketAddress& client, const SocketAddress& local);

}  // namespace keelson::net
