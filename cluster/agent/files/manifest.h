// The list of the entries of a shipped directory: cluster/README.md has the format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::agent {

// A symbolic link if `link` is set, a file if `file` is set, and otherwise a directory.
struct ManifestEntry {
  std::string path = {};  // relative to the directory
  std::optional<std::string> link = {};
  std::optional<std::string> file = {};  // the SHA-256 of the content
  std::optional<int64_t> mode = {};
  int64_t uid = 0;
  int64_t gid = 0;
};

absl::StatusOr<std::vector<ManifestEntry>> ReadManifest(std::string_view json);

}  // namespace keelson::agent
