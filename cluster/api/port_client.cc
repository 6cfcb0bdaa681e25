#include "cluster/api/port_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <chrono>

#include "cluster/api/call_status.h"
#include "proto/agents/host.grpc.pb.h"

namespace keelson::api {

absl::StatusOr<std::set<model::ClusterPort>> ListOpenPortsOn(HostClient& client,
                                                             const HostAddress& host,
                                                             const model::AppId& app) {
  const auto stub = agents::v1::Host::NewStub(client.ChannelTo(host));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(2));
  agents::v1::ListOpenPortsRequest request;
  request.set_application(app.str());
  agents::v1::ListOpenPortsResponse response;
  const absl::Status status = ToStatus(stub->ListOpenPorts(&context, request, &response), host);
  if (!status.ok()) return status;
  std::set<model::ClusterPort> ports;
  for (const agents::v1::OpenPort& port : response.ports()) {
    ports.insert({{port.number(), port.protocol()}, port.address()});
  }
  return ports;
}

}  // namespace keelson::api
