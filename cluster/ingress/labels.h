// Reads routes from the labels of Traefik and the variables of nginx-proxy.
#pragma once

#include "cluster/model/application.h"

namespace keelson::ingress {

// Whether a service of the application is itself a proxy that reads them.
bool BringsOwnProxy(const model::ApplicationSpec& application);

// Gives routes to the services that have none. A setting that it does not know is an error,
// because that setting may be what keeps strangers out.
absl::Status AddRoutesOfLabels(model::ApplicationSpec* application);

}  // namespace keelson::ingress
