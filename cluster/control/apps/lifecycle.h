// Changes a deployed application without a new release.
//
// Each function returns as soon as the change is stored; WaitForRollout waits for its effect. Each
// fails as EditDesiredState does, and with NotFound for a service that the application does not
// have. An empty list of services means the whole application.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/application_store.h"

namespace keelson::control {

// Numbers of replicas by service.
using Replicas = std::map<std::string, int64_t>;

// The numbers override the compose file until the next deployment.
Future<Rollout> Scale(const Context& context, AppId app, Replicas replicas);

// Stops the containers and keeps them. `timeout`, in seconds, overrides their grace period.
Future<Rollout> StopServices(const Context& context, AppId app, std::vector<std::string> services,
                             std::optional<int64_t> timeout = std::nullopt);
Future<Rollout> StartServices(const Context& context, AppId app, std::vector<std::string> services);

// Replaces the containers one after another, as an update does.
Future<Rollout> RestartServices(const Context& context, AppId app,
                                std::vector<std::string> services);

// While a rollout is paused, no container is replaced.
Future<Rollout> PauseRollout(const Context& context, AppId app);
Future<Rollout> ResumeRollout(const Context& context, AppId app);

}  // namespace keelson::control
