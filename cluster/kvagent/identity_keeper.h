// Renews the host's certificate, and removes the containers of a host that was revoked. The cluster
// has replaced them, so a database would otherwise run twice.
#pragma once

#include <string>

#include "client/keelson/client.h"
#include "cluster/kvagent/agent_flags.h"
#include "cluster/kvagent/host_agent.h"

namespace keelson::agent {

std::string IdentityDirectory(const AgentFlags& flags);

// Blocks. Returns only if the agent must restart to use the store again.
void KeepIdentity(const AgentFlags& flags, const client::Client& client, HostAgent& agent);

// For an agent that cannot start, because it has obtained no certificate. Blocks.
void RemoveContainersIfRevoked(const AgentFlags& flags);

}  // namespace keelson::agent
