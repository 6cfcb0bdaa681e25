// Compares the options that a volume was created with to those of a compose file.
#pragma once

#include <string>

#include "cluster/model/application.h"

namespace keelson::model {

// Returns a checksum of `driver` and `driver_opts`, or "local" for a plain volume. Every user can
// read it in HostInfo, so it leaves out credentials, and the options of other drivers.
std::string OptionsDigestOf(const VolumeSpec& volume);

}  // namespace keelson::model
