#include "cluster/api/log_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <chrono>

#include "cluster/api/call_status.h"
#include "proto/agents/host.grpc.pb.h"

namespace keelson::api {

absl::StatusOr<std::vector<model::KeptLog>> ListKeptLogsOn(HostClient& client,
                                                           const HostAddress& host,
                                                           const model::AppId& app) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(10));
  agents::v1::ListKeptLogsRequest request;
  request.set_application(app.str());
  agents::v1::ListKeptLogsResponse response;
  const auto stub = agents::v1::Host::NewStub(client.ChannelTo(host));
  const absl::Status status = ToStatus(stub->ListKeptLogs(&context, request, &response), host);
  if (!status.ok() && !absl::IsUnimplemented(status)) return status;
  std::vector<model::KeptLog> logs;
  for (const agents::v1::KeptLog& log : response.logs()) {
    logs.push_back({.container = log.container(),
                    .slot = {{app, log.service()}, log.slot()},
                    .allocation = model::AllocationId(log.allocation()),
                    .failed = log.failed(),
                    .removed = log.removed()});
  }
  return logs;
}

}  // namespace keelson::api
