// Makes restored files sparse again, which restic 0.14 cannot do.
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"

namespace keelson::backup {

// Turns long runs of zeros into holes, if the file system has holes. Contents and metadata stay.
// REQUIRES: no other program uses the tree.
absl::Status DigHoles(const std::string& tree, const std::function<bool()>& cancelled);

}  // namespace keelson::backup
