// Names of images as people write them.
#pragma once

#include <string>

namespace keelson::engine {

struct ImageName {
  std::string registry = {};    // "docker.io", "10.0.0.1:5000"
  std::string repository = {};  // as Docker prints it: "nginx", "10.0.0.1:5000/shop/web"
  std::string tag = {};         // "latest" if the name has neither a tag nor a digest
  std::string digest = {};      // "sha256:..."
};

ImageName ReadImageName(const std::string& text);

// Whether `text` can be the name or id of an image. Nothing else may go into a request's path.
bool IsImageName(const std::string& text);

// Whether `text` is the id of an image ("sha256:...") and no name.
bool IsImageId(const std::string& text);

}  // namespace keelson::engine
