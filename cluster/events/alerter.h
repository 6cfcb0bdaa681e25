// Compares the alerts with the stored ones while this agent is the scheduler leader. One
// transaction stores a change, its event, and its entry for each webhook.
#pragma once

#include "cluster/agent/leader/duty.h"

namespace keelson::events {

agent::Background RunAlerter(const agent::LeaderContext& context);

}  // namespace keelson::events
