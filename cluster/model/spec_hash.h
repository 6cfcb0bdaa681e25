// The two hashes by which the scheduler recognises that a container must be replaced.
#pragma once

#include <string>

#include "cluster/model/application.h"

namespace keelson::model {

// Covers exactly what makes the container: all that the agent applies when it creates, starts or
// stops it, and the capacity that it reserves. It does not depend on the spelling of the file.
std::string ContainerHash(const ServiceSpec& spec, const ApplicationSpec& application);

// The hash of release 8a4b631, over the stored JSON of the service. It also covers keys without an
// effect, and misses `deploy.restart_policy`. Running containers carry it, so it must never change.
std::string DocumentHash(const Shared<ServiceSpec>& spec, const ApplicationSpec& application);

// The hash that `config --hash` prints, and that a container has as Docker Compose's label. It
// omits all that a deployment adds to the compose file: pins, assigned ports and file contents.
std::string ConfigHash(ServiceSpec spec, const ApplicationSpec& application);

}  // namespace keelson::model
