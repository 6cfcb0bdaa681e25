// Files of this machine as a tar archive, and back.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace keelson::kvctl {

// Gives `path`, with all below it, to `take` as an archive in which it is called `name`; "" stands
// for what the directory has in it. `take` says false when it wants no more.
absl::Status PackFiles(const std::string& path, const std::string& name,
                       const std::function<bool(std::string_view)>& take);

// Unpacks what `next` gives, until that is "", into `directory`. What comes first is called `name`,
// unless that is empty. Nothing is written outside of `directory`, whatever the archive says.
absl::Status UnpackFiles(const std::function<absl::StatusOr<std::string>()>& next,
                         const std::string& directory, const std::string& name);

}  // namespace keelson::kvctl
