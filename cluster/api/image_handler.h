// The functions through which HostServer reaches the agent's image manager.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "client/keelson/future.h"
#include "cluster/drivers/engine/image_api.h"

namespace keelson::api {

// Whether an uploaded image was on the host before. The agent only ever removes new ones.
enum class ImageOrigin { kNew, kPresentBefore };

// Any thread.
struct ImageHandler {
  // Fetches an image for an application that is about to be deployed. Yields the name under which
  // the engine has the image.
  std::function<client::Future<std::string>(const std::string& name,
                                            const engine::PullOptions& options,
                                            const engine::ImageProgress& progress)>
      fetch = {};
  // Records an image that a client uploaded for an application that is about to be deployed.
  std::function<void(const std::string& id, ImageOrigin origin)> uploaded = {};
  // Yields the id of an image that was copied from another host, and so lost its name.
  std::function<client::Future<std::optional<std::string>>(const std::string& name)> find_copy = {};
};

}  // namespace keelson::api
