// Keeps a copy of a machine, such as a clone or a restored snapshot, from running beside the
// original. Both have the host's key, so they would take the lease and the tunnel from each other,
// and run each database twice. The machine that lacks the host's --address gives way. Without that
// flag, the agent that has started later does.
#pragma once

#include "client/keelson/client.h"
#include "cluster/kvagent/agent_flags.h"

namespace keelson::agent {

// Whether RefuseTwin has refused this machine, also before a reboot.
bool IsRefusedTwin(const AgentFlags& flags);

// Ends that refusal, for a machine that has joined with a new token.
void ForgetTwin(const AgentFlags& flags);

// Whether this machine would give way at its start.
bool MayBeTwin(const AgentFlags& flags);

// Fails, after stopping this machine's containers and their network, if another machine keeps the
// host's lease alive, or if IsRefusedTwin. Blocks until a lease of this machine's former agent has
// ended.
// REQUIRES: MayBeTwin, and the agent has not started.
absl::Status RefuseTwin(const AgentFlags& flags, const client::Client& client);

// Blocks for as long as this machine would give way. Returns true if it must do so, by a restart.
bool WatchForTwin(const AgentFlags& flags, const client::Client& client);

}  // namespace keelson::agent
