// One program in a container, between a caller's stream and the engine's.
#pragma once

#include <grpcpp/support/sync_stream.h>

#include "absl/status/status.h"
#include "cluster/drivers/engine/docker.h"
#include "proto/agents/host.pb.h"

namespace keelson::api {

using ExecStream = grpc::ServerReaderWriterInterface<agents::v1::ExecOutput, agents::v1::ExecInput>;

// Until the program has ended and its exit code was sent, or the caller is gone.
absl::Status RunInContainer(const engine::Docker& docker, const agents::v1::ExecStart& start,
                            ExecStream& stream);

}  // namespace keelson::api
