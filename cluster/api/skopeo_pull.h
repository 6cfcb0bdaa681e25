// Engines before Docker 23 cannot unpack layers in zstd. skopeo downloads, verifies and
// decompresses such an image, and the engine loads the result.
#pragma once

#include <string>

#include "cluster/drivers/engine/image_api.h"

namespace keelson::api {

// Returns the id of the image, which gets no name. The uncompressed layers are below `scratch`
// until then. Blocks.
absl::StatusOr<std::string> PullWithSkopeo(const engine::Docker& docker, const std::string& image,
                                           const engine::PullOptions& options,
                                           const std::string& scratch);

}  // namespace keelson::api
