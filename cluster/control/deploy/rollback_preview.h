// What RollBack (releases.h) would do to the services with data.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/context.h"

namespace keelson::control {

struct RollbackPreview {
  struct Downgrade {
    std::string service = {};
    std::string from = {};  // With a short digest if both images have the same name.
    std::string to = {};
  };
  int64_t release = 0;  // that would be restored
  std::vector<Downgrade> downgrades = {};
};

// Fails as RollBack does.
Future<RollbackPreview> PreviewRollback(const Context& context, AppId app,
                                        std::optional<int64_t> to);

}  // namespace keelson::control
