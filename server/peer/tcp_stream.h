// PeerStream over TCP, or over a unix socket.
#pragma once

#include <asio/generic/stream_protocol.hpp>
#include <memory>

#include "server/peer/peer_stream.h"
#include "server/seams/seams.h"

namespace keelson::server {

// Takes over a connected socket. No Nagle; the kernel notices a dead peer by keepalive probes on an
// idle connection and by `dead_after` without an acknowledgement on a busy one. A unix socket needs
// none of it.
std::unique_ptr<PeerStream> MakeTcpStream(asio::generic::stream_protocol::socket socket,
                                          Duration dead_after);

}  // namespace keelson::server
