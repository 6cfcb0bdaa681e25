// The agent's readiness probe, for containers that have no health check.
#pragma once

#include "cluster/agent/tasks/probed_ports.h"
#include "cluster/agent/tasks/task_table.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::agent {

// Whether the task's container runs, has no health check, and has not passed the probe.
bool NeedsProbe(const Task& task);

// The pause after a failed probe. It is short at first, since most programs listen at once.
absl::Duration ProbeInterval(absl::Duration uptime);

// Probes once. The probe passes if one of PortsToProbe accepts a connection. A container without
// such a port passes once it has stayed up for a while.
// REQUIRES: NeedsProbe(task).
client::Future<bool> Probe(const Task& task, client::EventLoop::Instant now,
                           engine::Workers& workers);

}  // namespace keelson::agent
