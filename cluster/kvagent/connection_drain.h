// Many servers exit on their stop signal without finishing the requests that they have accepted.
#pragma once

#include <string>

#include "cluster/kvagent/peer_agents.h"

namespace keelson::agent {

// Becomes ready once the container of `host` at `address` has no open TCP connection, or after two
// seconds. The last ready container of a service does not wait, since its callers have no other.
client::Future<Done> AwaitOpenConnections(PeerAgents::Parts parts, std::string host,
                                          std::string address);

}  // namespace keelson::agent
