// Waits for the containers of some services, where rollout_wait.h waits for a whole application.
// Future::Cancel ends each wait with Cancelled.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/control/application_store.h"
#include "cluster/control/containers/containers.h"

namespace keelson::control {

using ServiceNames = std::set<std::string>;
// The conditions of `depends_on`. A container that has exited has also started.
using ServiceGoals = std::map<std::string, model::Dependency::Condition>;

// Whether the scheduler has seen the rollout, or a later change.
bool HasBegun(const model::ClusterView& view, const Rollout& rollout);

// Whether all containers of the service meet `goal`, and are those of the rollout. The error is the
// reason why they never will. REQUIRES: HasBegun.
absl::StatusOr<bool> HasReached(const model::ClusterView& view, const Rollout& rollout,
                                const std::string& service, model::Dependency::Condition goal);

// Reports TaskChanged and ServiceWaiting.
Future<Done> WaitForServices(const Context& context, Rollout rollout, ServiceGoals goals);

// Wait until the containers of `services` on live hosts have stopped on request, or are gone.
Future<Done> WaitUntilStopped(const Context& context, AppId app, ServiceNames services);
Future<Done> WaitUntilRemoved(const Context& context, AppId app, ServiceNames services);

// Waits until the containers that `services` and their jobs have now have exited, and returns them
// in the order of their exits. NotFound if there are none; Unavailable if one of them is removed
// or lost before its exit code is known.
Future<std::vector<Container>> WaitForExits(const Context& context, AppId app,
                                            std::vector<std::string> services);

// Returns a container of `service` that runs: the one in `slot`, or else the first. If the service
// is still being started, it waits for that for up to a minute. Without `slot`, a job of the
// service is the last resort. NotFound if none runs.
Future<Container> FindRunningContainer(const Context& context, ServiceId service,
                                       std::optional<int64_t> slot);

// Whether the container has exited, by itself or on request, and is not about to be restarted.
bool HasExited(const model::TaskStatus& status);

}  // namespace keelson::control
