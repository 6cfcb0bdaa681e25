// Packs local files into a tar archive, and unpacks one.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace keelson::kvctl {

// Passes an archive of `path` to `take`, until that returns false. The archive has `path` under
// `name`; with an empty name, it has only the contents of the directory.
absl::Status PackFiles(const std::string& path, const std::string& name,
                       const std::function<bool(std::string_view)>& take);

// Unpacks an archive into `directory`, and never writes outside of it. `next` returns the pieces,
// and then an empty one. The first entry is renamed to `name`, unless that is empty.
// Only root can keep the owners.
enum class Owners { kDrop, kKeep };
absl::Status UnpackFiles(const std::function<absl::StatusOr<std::string>()>& next,
                         const std::string& directory, const std::string& name,
                         Owners owners = Owners::kDrop);

// Passes the archive of `next` on to `take`, with all its entries below the directory `name`.
absl::Status NestArchive(const std::function<absl::StatusOr<std::string>()>& next,
                         const std::string& name,
                         const std::function<bool(std::string_view)>& take);

}  // namespace keelson::kvctl
