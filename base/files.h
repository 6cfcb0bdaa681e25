// Small operations on files. atomic_file.h writes them.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace keelson {

// Returns NotFound if the file does not exist, and FailedPrecondition for other errors.
absl::StatusOr<std::string> ReadFileContent(const std::string& path);

// Creates the directory, with mode 0700, and its parents. An existing directory keeps its mode.
absl::Status CreatePrivateDirectory(const std::string& path);

}  // namespace keelson
