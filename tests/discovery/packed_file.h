#pragma once

#include "tests/edge/view.h"

namespace keelson::edge {

// The application of a compose file and its override file.
inline absl::StatusOr<model::ApplicationSpec> PackedFile(
    const std::string& text, const std::string& overrides = "services: {}") {
  const std::map<std::string, std::string> files = {{"compose.yaml", text},
                                                    {"compose.override.yaml", overrides}};
  compose::MemoryFiles disk = compose::ShopFiles(files);
  const auto package = compose::Pack(compose::LoadShop(files, {}), disk);
  if (!package.ok()) return package.status();
  return package->application;
}

}  // namespace keelson::edge
