// Decides which of a user's edits reach a directory to which containers write. It compares three
// versions of each path: the one delivered last, the user's, and the one on the disk. README.md has
// the rules. It changes nothing.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/content/directory.h"

namespace keelson::content {

// All paths are relative to the volume.
struct MergeInput {
  const Manifest& delivered;  // of the whole volume
  const Manifest& wanted;     // of `subpath`
  std::string subpath = {};
  std::set<std::string> mounted = {};  // The subpaths that containers mount.
  // The files that containers have created and users have downloaded.
  std::set<std::string> fetched = {};
  // The files on the disk did not come from a delivery, so `wanted` is only compared with them.
  bool is_foreign = false;
};

struct Change {
  enum class Kind { kRemove, kPut, kSetOwner };
  Kind kind = Kind::kPut;
  std::string path = {};
  Entry entry = {};
  std::optional<Found> before = {};
};

struct Merge {
  std::vector<Change> changes = {};  // in the order in which they are to be made
  Manifest delivered = {};           // after the changes
  // Edits and deletions that are withheld, because the path has changed on the disk.
  std::set<std::string> conflicts = {};
  // Directories that the user has removed or emptied, and that keep all their files.
  std::set<std::string> spared = {};
  // The conflicts at which the user has another version of live data. Nothing below them changes.
  std::set<std::string> copies = {};
};

// Whether there is a file or link at or below `path`. A file such as .gitkeep does not count.
bool HasFilesAt(const Manifest& manifest, const std::string& path);

absl::StatusOr<Merge> PlanMerge(const MergeInput& input, const Directory& directory);

}  // namespace keelson::content
