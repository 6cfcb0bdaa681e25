// Serves proto/agents/relay.proto.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cluster/api/callers.h"

namespace grpc {
class Service;
}  // namespace grpc

namespace keelson::api {

// Returns the "IP:PORT" of the agent of a host, or nothing if the cluster has no such host.
// Any thread.
using AgentLookup = std::function<std::optional<std::string>(const std::string& host)>;

// Every caller with a valid certificate may use it, since the other agent authorizes each call.
// `callers` must outlive the service.
std::unique_ptr<grpc::Service> MakeRelayService(Callers& callers, AgentLookup find_agent);

}  // namespace keelson::api
