// Serves proto/agents/data.proto.
#pragma once

#include <memory>

#include "cluster/api/authorizer.h"
#include "cluster/api/callers.h"
#include "cluster/api/data_handler.h"

namespace grpc {
class Service;
}  // namespace grpc

namespace keelson::api {

// The arguments outlive the service.
std::unique_ptr<grpc::Service> MakeDataService(const engine::Docker& docker,
                                               const Authorizer& authorizer, Callers& callers,
                                               const DataHandler& handler);

}  // namespace keelson::api
