// Asks a registry for the digest of a tag with a HEAD request, which pull limits do not count.
//
// Docker's API has no such call. This one is only a shortcut: it supports the common logins,
// and after any error the caller asks the engine instead (LookUpInRegistry).
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

// How the engine reaches one registry.
struct RegistryAccess {
  bool insecure = false;  // The engine accepts any certificate, and plain HTTP.
  bool mirrored = false;  // The engine asks a mirror first.
  std::string proxy = {};
  std::string no_proxy = {};
};

// `registry` is as in ImageName.
Operation<RegistryAccess> InspectRegistryAccess(const std::string& registry);

// Returns "sha256:...". `login` is from LoginFor, or empty. Errors contain no secret. Blocks.
absl::StatusOr<std::string> HeadManifest(const std::string& image, const std::string& login,
                                         const RegistryAccess& access);

}  // namespace keelson::engine
