// Sets and lifts the confinement of an application (cluster/model/confinement.h).
#pragma once

#include <optional>

#include "cluster/control/context.h"
#include "cluster/model/confinement.h"

namespace keelson::control {

// Without `allow`, a confined application keeps its exceptions. Refuses if an agent is too old to
// enforce the confinement, or if the application needs a further exception to keep running.
Future<Done> Confine(const Context& context, AppId app, std::optional<model::Exceptions> allow);
Future<Done> LiftConfinement(const Context& context, AppId app);

}  // namespace keelson::control
