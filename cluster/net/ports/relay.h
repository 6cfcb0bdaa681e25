// One published TCP connection: carried between a client and a container, byte by byte.
#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "base/owned_fd.h"
#include "cluster/net/ports/targets.h"

namespace asio {
class io_context;
}

namespace keelson::net {

struct RelayOrder {
  OwnedFd client;  // a connected, non-blocking socket
  std::shared_ptr<TargetList> targets;
  bool proxy_protocol = false;
  std::optional<Ipv4> shown_address = {};  // the source that the container sees, if not the host
};

// Connects the client with a target and carries what both send, until both have finished or one is
// gone. Call it on the thread of `loop`. `open` counts the connections that are under way.
//
// ```
//  start --> connecting --established--> carrying --both have finished--> closed
//              |    ^                       |
//    refused,  |    | another target, or    '--one is reset: the other one, too--> closed
//    silent    '----' the same a bit later
//              '------no target for kHoldFor: the client is reset----------------> closed
// ```
void StartRelay(asio::io_context& loop, RelayOrder order, std::atomic<int>& open);

}  // namespace keelson::net
