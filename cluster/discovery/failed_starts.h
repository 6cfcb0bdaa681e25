// Starts the containers that the engine could not start because the network driver was absent.
//
// After a reboot, the engine starts its containers before the agent serves the driver. It does not
// repeat a start that has failed, whatever the container's restart policy.
#pragma once

#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/link.h"

namespace keelson::discovery {

// Whether the container should run by its restart policy, and failed to start for that reason.
bool HasMissedDriver(const engine::Container& container);

// Fails if the engine does not respond. REQUIRES: the driver can assign addresses.
client::Future<client::Done> RepeatFailedStarts(engine::Link& link);

}  // namespace keelson::discovery
