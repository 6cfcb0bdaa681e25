// Compares the files of a source and of its copy, block by block at the same offsets.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "cluster/drivers/rsync/ranges.h"

namespace keelson::rsync {

struct TreePair {
  RangeReader source = {};
  std::string target = {};
  // As in Copy::Options.
  std::optional<int64_t> bandwidth = {};
  std::function<bool(int64_t bytes)> progress = {};
};

// In both functions, each of `files` spans a whole file of the source.

// Gives those of the files that the target has the size and the content of the source.
absl::Status UpdateBlocks(const TreePair& trees, const Ranges& files);

// Returns the paths of the files that differ, or that one side lacks.
absl::StatusOr<std::set<std::string>> FindDifferentFiles(const TreePair& trees,
                                                         const Ranges& files);

}  // namespace keelson::rsync
