// Puts one restored file into a volume that containers may be using.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace keelson::backup {

enum class Placed { kNew, kReplaced };

// Copies the regular file `path` from the tree `from` to the tree `to`, with its metadata and the
// directories that are missing. The file appears whole and is durable. A former file gets `suffix`
// added to its name; the call fails if a program has that file open. It follows no link in a tree.
absl::StatusOr<Placed> PlaceFile(const std::string& from, const std::string& to,
                                 const std::string& path, const std::string& suffix);

}  // namespace keelson::backup
