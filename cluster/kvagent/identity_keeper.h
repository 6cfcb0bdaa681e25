// Renews the host's certificate, and stops the containers of a host that was revoked. The cluster
// has replaced them, so a database would otherwise run twice. A host that a restored store does
// not know keeps its containers.
#pragma once

#include <string>

#include "client/keelson/client.h"
#include "cluster/kvagent/agent_flags.h"
#include "cluster/kvagent/host_agent.h"

namespace keelson::agent {

std::string IdentityDirectory(const AgentFlags& flags);

// Blocks. Returns only if the agent must restart to use the store again.
void KeepIdentity(const AgentFlags& flags, const client::Client& client, HostAgent& agent);

// Whether an agent has found that the present certificate was revoked.
bool IsKnownAsRevoked(const AgentFlags& flags);

// Blocks, and logs a failure.
void StopOwnContainers(const AgentFlags& flags);

// These two block. The second asks the store, for an agent that has obtained no certificate.
void StopContainersOfRevoked(const AgentFlags& flags);
void StopContainersIfRevoked(const AgentFlags& flags);

}  // namespace keelson::agent
