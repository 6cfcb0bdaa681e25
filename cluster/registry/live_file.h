// Replaces the configuration file of a running program.
//
//   write .new.NAME --> check --> create .reload.NAME --> rename --> reload --> delete the mark
//
// The mark outlasts a crash and a failed reload, so the next call reloads the program.
#pragma once

#include <functional>
#include <string>

#include "base/atomic_file.h"

namespace keelson::registry {

struct LiveFile {
  std::string path = {};
  AtomicFileOptions options = {};
  // Gets the name of the new file, which lies in the same directory. Both functions are optional.
  std::function<absl::Status(const std::string& name)> check = {};
  std::function<absl::Status()> reload = {};

  // Returns whether there was anything to do. Blocks. One caller at a time for each path.
  absl::StatusOr<bool> Update(const std::string& content) const;
};

}  // namespace keelson::registry
