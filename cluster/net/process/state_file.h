// The last state, on the disk.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace keelson::net {

// Replaces the file at once: after a crash it holds the old content or the new one, whole. Makes
// the folder if it is missing. Blocks for as long as the disk takes.
absl::Status SaveStateFile(const std::string& path, std::string_view content);

// NotFound if there is no such file.
absl::StatusOr<std::string> LoadStateFile(const std::string& path);

}  // namespace keelson::net
