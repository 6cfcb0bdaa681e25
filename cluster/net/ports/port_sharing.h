// Lets a port that is published on all addresses coexist with this process's DNS server, which has
// the same port on the bridge's address. The kernel prefers the socket with the specific address.
#pragma once

#include <cstdint>

#include "cluster/net/network_state.h"

namespace keelson::net {

// Sets SO_REUSEPORT on this process's sockets that listen on the port. Returns false if another
// program listens on it, too: with that option, the kernel might split the clients between both.
bool OfferOwnPort(Protocol protocol, uint16_t port);

}  // namespace keelson::net
