// The paths of znodes.
#pragma once

#include <array>
#include <string_view>

namespace keelson::server::zookeeper {

inline constexpr std::string_view kQuotaPath = "/zookeeper/quota";
inline constexpr std::string_view kConfigPath = "/zookeeper/config";
// Every tree has these nodes, and they cannot be deleted.
inline constexpr std::array<std::string_view, 4> kFixedPaths = {"/", "/zookeeper", kConfigPath,
                                                                kQuotaPath};

bool IsFixedPath(std::string_view path);

// Whether a node may have this path.
bool IsValidPath(std::string_view path);

// REQUIRES: `path` contains a slash. The parent of "/" is "/".
std::string_view ParentOf(std::string_view path);

}  // namespace keelson::server::zookeeper
