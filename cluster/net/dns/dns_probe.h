// Tests whether the queries of containers reach the host's name server.
#pragma once

#include "absl/status/statusor.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {

struct NameServerResponses {
  bool to_probe_target = false;
  bool to_host = false;
};

// Sends one query from the probe target (links/probe_target.h) and one from the host. The second
// query distinguishes a blocked path from a slow server. Any thread; it blocks for up to a second.
absl::StatusOr<NameServerResponses> ProbeNameServer(const SocketAddress& server);

}  // namespace keelson::net
