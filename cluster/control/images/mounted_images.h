// Pins the images that services mount (`type: image`), so that all hosts mount the same files, and
// a new image replaces the containers.
#pragma once

#include "cluster/control/images/image_pinning.h"

namespace keelson::control {

// Call it after PinImages: a mount gets the pin of a service with the same image. Any other image
// is looked up, built and delivered like that of a service.
// REQUIRES: `view` and `package` outlive the future.
Future<Done> PinMountedImages(const Context& context, const model::ClusterView& view,
                              PinRequest request, compose::Package* package);

}  // namespace keelson::control
