// Moves an image to or from an agent, without the layers that the receiver has. If the agent is too
// old for that, or no temporary file can be written, the whole image is moved. Blocking calls.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cluster/api/host_client.h"
#include "cluster/api/layer_store.h"
#include "cluster/api/saved_image.h"
#include "cluster/drivers/engine/image_api.h"

namespace keelson::api {

// Sends the image that `save` writes to `host`, and returns its id there.
absl::StatusOr<std::string> SendImageTo(HostClient& hosts, const HostAddress& host,
                                        const ImageSaver& save,
                                        const engine::ImageProgress& progress);

// Loads the image `name` of `host` into `store`, and returns its id there.
absl::StatusOr<std::string> FetchImageFrom(HostClient& hosts, const HostAddress& host,
                                           const std::string& name, LayerStore& store,
                                           const engine::ImageProgress& progress);

}  // namespace keelson::api
