// Some programs expect a service's name to resolve to its containers, as it does under Docker
// Compose. With the service's stable address they run, but see one peer where there are several.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/application.h"

namespace keelson::control {

struct DiscoveryAdvice {
  std::string client = {};                 // The service that runs such a program.
  std::string reason = {};                 // A clause that follows the client's name.
  std::vector<std::string> services = {};  // They need `endpoint_mode: dnsrr`.
};

// Recognizes programs by the names of their images and commands. Leaves out the services that set
// `endpoint_mode`, to either value.
std::vector<DiscoveryAdvice> DiscoveryAdviceFor(const model::ApplicationSpec& application);

}  // namespace keelson::control
