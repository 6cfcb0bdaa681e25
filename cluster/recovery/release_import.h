// The reverse of release_export.h.
#pragma once

#include <string>

#include "cluster/control/context.h"
#include "cluster/model/app_records.h"

namespace keelson::recovery {

// Uploads the files and images in `directory`, and the secrets, sealed for this cluster. Returns
// the release that refers to them, and does not store it. Blocks.
absl::StatusOr<model::Release> ImportRelease(const control::Context& context,
                                             api::HostClient& agents, const std::string& directory,
                                             const std::string& recovery_key);

}  // namespace keelson::recovery
