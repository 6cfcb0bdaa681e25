// Files of containers and volumes, as tar archives between a caller's stream and the engine.
#pragma once

#include <grpcpp/support/sync_stream.h>

#include <string>

#include "absl/status/status.h"
#include "cluster/api/data_handler.h"
#include "cluster/drivers/engine/docker.h"
#include "proto/agents/host.pb.h"

namespace keelson::api {

// A host's volumes: those of its engine, the data directories below `data_directory`, and the host
// paths that have a record.
struct Volumes {
  const engine::Docker& docker;
  std::string data_directory;
  const DataHandler& data;
};

absl::Status SendFiles(const Volumes& volumes, const agents::v1::FilesPlace& place,
                       grpc::ServerWriterInterface<agents::v1::Bytes>& writer);

absl::Status ReceiveFiles(const Volumes& volumes, const agents::v1::FilesPlace& place,
                          grpc::ServerReaderInterface<agents::v1::PutFilesRequest>& reader);

}  // namespace keelson::api
