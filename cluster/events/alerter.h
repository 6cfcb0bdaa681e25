// Compares the alerts with the stored ones while this agent is the scheduler leader. One
// transaction stores a change, its event, and its entry for each webhook.
#pragma once

#include "cluster/agent/leader/duty.h"
#include "cluster/status/problem.h"

namespace keelson::events {

// REQUIRES: `observed` outlives the coroutine. Its owner keeps it current.
agent::Background RunAlerter(const agent::LeaderContext& context,
                             const status::Observations& observed);

}  // namespace keelson::events
