// Creates a volume before its service starts, so that a user can fill it from a backup.
#pragma once

#include <optional>
#include <string>

#include "cluster/compose/pack.h"
#include "cluster/control/context.h"

namespace keelson::control {

struct CreateVolumeRequest {
  compose::Package package = {};
  // The name of one of the application's volumes, or "SERVICE:TARGET" for any mount, including a
  // VOLUME of the service's image.
  std::string volume = {};
  std::optional<int64_t> slot = {};      // of an anonymous volume or a host path; by default 1
  std::optional<std::string> host = {};  // By default, the one on which the service would run.
};

struct CreatedVolume {
  std::string name = {};
  std::string host = {};
  // If set, that host has the valid copy, and the new one waits for UseVolumeCopy.
  std::optional<std::string> valid_on = {};
};

// AlreadyExists if the host has a copy, or if the volume has a valid copy and no host is given.
Future<CreatedVolume> CreateVolume(const Context& context, CreateVolumeRequest request);

}  // namespace keelson::control
