// Serves proto/agents/containers.proto.
#pragma once

#include <grpcpp/impl/service_type.h>

#include <memory>

#include "cluster/api/authorizer.h"
#include "cluster/api/callers.h"
#include "cluster/api/usage_handler.h"
#include "cluster/drivers/engine/docker.h"

namespace keelson::api {

// The arguments must outlive the service.
std::unique_ptr<grpc::Service> MakeContainerService(const engine::Docker& docker,
                                                    const Authorizer& authorizer, Callers& callers,
                                                    const UsageHandler& meters);

}  // namespace keelson::api
