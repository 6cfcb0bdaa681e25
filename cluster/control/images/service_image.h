// The services that PinImages has to pin, and what each of them asks for.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/images/image_pinning.h"

namespace keelson::control {

// The state of one service on its way to a pinned image.
struct ServiceImage {
  std::string service = {};
  ImageRequest request = {};
  const compose::Build* build = nullptr;
  ImageFacts facts = {};
  ImageChoice choice = {};
};

// Returns the build that yields the image of `service`: its own, or that of another service whose
// `image` or `build.tags` have the same name. Returns null if there is none.
const compose::Build* BuildOf(const compose::Package& package, const std::string& service);

// The results point into `package`, and have no facts and no choice yet.
absl::StatusOr<std::vector<ServiceImage>> UnpinnedServices(const PinRequest& request,
                                                           const compose::Package& package);

}  // namespace keelson::control
