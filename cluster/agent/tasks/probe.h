// The agent's readiness probe, for containers that have no health check. The probe also runs a
// health check at its `start_interval` if the engine cannot.
#pragma once

#include "cluster/agent/tasks/probed_ports.h"
#include "cluster/agent/tasks/task_table.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::agent {

// Whether the task's container runs, is one of those, and has not passed the probe.
bool NeedsProbe(const Task& task);

// The pause after a failed probe. It is short at first, since most programs listen at once.
absl::Duration ProbeInterval(const Task& task, absl::Duration uptime);

// Probes once. Without a health check, the probe passes if one of PortsToProbe accepts a
// connection. A container without such a port passes once it has stayed up for a while.
// REQUIRES: NeedsProbe(task).
client::Future<bool> Probe(const Task& task, const client::EventLoop& loop, engine::Link& link,
                           engine::Workers& workers);

}  // namespace keelson::agent
