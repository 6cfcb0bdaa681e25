// The calls for the logs of containers, including the logs that are kept after a removal.
#pragma once

#include <grpcpp/server_context.h>

#include "cluster/api/authorizer.h"
#include "cluster/api/kept_log_handler.h"
#include "proto/agents/host.grpc.pb.h"

namespace keelson::api {

// Any thread. A kept log needs the same permission as the log of a container that exists.
class LogCalls {
 public:
  // The parameters outlive it.
  LogCalls(const engine::Docker& docker, const Authorizer& authorizer, const KeptLogHandler& kept)
      : docker_(docker), authorizer_(authorizer), kept_(kept) {}

  grpc::Status Send(grpc::ServerContext& context, const agents::v1::LogsRequest& request,
                    grpc::ServerWriter<agents::v1::LogLine>& writer) const;
  grpc::Status ListKept(const grpc::ServerContext& context,
                        const agents::v1::ListKeptLogsRequest& request,
                        agents::v1::ListKeptLogsResponse& response) const;

 private:
  const engine::Docker& docker_;
  const Authorizer& authorizer_;
  const KeptLogHandler& kept_;
};

}  // namespace keelson::api
