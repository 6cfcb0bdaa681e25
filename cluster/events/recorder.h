// Stores the events while this agent is the scheduler leader, and deletes the old ones.
#pragma once

#include "cluster/agent/leader/duty.h"

namespace keelson::events {

// Each transaction also stores how far the history has been read, so that a change of leader
// neither loses nor repeats an event.
agent::Background RunRecorder(const agent::LeaderContext& context);

// Copies the hosts' reports of outages to the events.
agent::Background RunOutageRecorder(const agent::LeaderContext& context);

agent::Background RunPruner(const agent::LeaderContext& context);

}  // namespace keelson::events
