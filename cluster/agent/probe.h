// The agent's readiness probe, for containers that have no health check.
#pragma once

#include "cluster/agent/task_table.h"
#include "cluster/engine/workers.h"

namespace keelson::agent {

// Whether the task's container runs, has no health check, and has not passed the probe.
bool NeedsProbe(const Task& task);

// Probes once. The probe passes if the service's first TCP port accepts a connection. A container
// without such a port passes once it has stayed up for a while.
// REQUIRES: NeedsProbe(task).
client::Future<bool> Probe(const Task& task, client::EventLoop::Instant now,
                           engine::Workers& workers);

}  // namespace keelson::agent
