// The server side of the calls about images.
#pragma once

#include <grpcpp/support/sync_stream.h>

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "cluster/api/image_handler.h"
#include "cluster/api/layer_store.h"
#include "cluster/api/outgoing_layers.h"
#include "cluster/drivers/engine/docker.h"
#include "proto/agents/host.pb.h"

namespace keelson::api {

absl::Status FindImage(const engine::Docker& docker, const ImageHandler& images,
                       const agents::v1::FindImageRequest& request,
                       agents::v1::FindImageResponse* response);

absl::Status PullImage(const ImageHandler& images, const agents::v1::PullImageRequest& request,
                       grpc::ServerWriterInterface<agents::v1::PullProgress>& writer);

enum class UploadedTags { kKeep, kDrop };

// Returns the image's id. `is_cancelled` distinguishes an interrupted upload from a complete one.
absl::StatusOr<std::string> ReceiveImage(const engine::Docker& docker, const ImageHandler& images,
                                         grpc::ServerReaderInterface<agents::v1::Bytes>& reader,
                                         const std::function<bool()>& is_cancelled,
                                         UploadedTags tags);

// Writes the image as `docker save` does.
absl::Status SendImage(const engine::Docker& docker, const std::string& name,
                       const engine::ByteSink& sink);

absl::Status FindLayers(LayerStore& store, const agents::v1::FindLayersRequest& request,
                        agents::v1::FindLayersResponse* response);

// As ReceiveImage, for a layer archive.
absl::StatusOr<std::string> ReceiveLayers(
    LayerStore& store, OutgoingLayers& outgoing, const ImageHandler& images,
    grpc::ServerReaderInterface<agents::v1::PutLayersRequest>& reader);

absl::Status SendLayers(const engine::Docker& docker, OutgoingLayers& outgoing,
                        const agents::v1::GetLayersRequest& request,
                        grpc::ServerWriterInterface<agents::v1::GetLayersResponse>& writer);

}  // namespace keelson::api
