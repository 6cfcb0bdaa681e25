// Waits for the containers that are no part of a rollout's goal: those that it replaces, and those
// that it creates without starting them. Future::Cancel ends each wait with Cancelled.
#pragma once

#include "cluster/control/waits/service_wait.h"

namespace keelson::control {

// Waits until the containers of `services` that no longer have an allocation are gone. It skips a
// host that is lost, or whose engine is down.
Future<Done> WaitForReplacedContainers(const Context& context, AppId app, ServiceNames services);

// Whether a live host is still to create a container of `app` that is not to start yet.
bool IsCreatingContainers(const model::ClusterView& view, const AppId& app);

// Follows a deployment with DeployRequest::create. FailedPrecondition if a host cannot create a
// container of `services`. Returns those with a slot that gets its container only at its start.
Future<ServiceNames> WaitUntilCreated(const Context& context, Rollout rollout,
                                      ServiceNames services);

}  // namespace keelson::control
