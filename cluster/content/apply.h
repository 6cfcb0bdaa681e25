// Makes the changes that PlanMerge has chosen.
#pragma once

#include <string>
#include <vector>

#include "cluster/content/merge.h"

namespace keelson::content {

// Returns the digests of the files that `changes` write and that `blobs` lacks.
std::vector<std::string> MissingBlobs(const std::vector<Change>& changes, const Blobs& blobs);

struct ApplyOptions {
  std::string mounted = {};     // If this path is a file, it keeps its inode.
  bool consumes_blobs = false;  // Each blob is removed after its last use.
};

// Saves each file as a blob before it replaces or removes the file, so that a rollback can restore
// it. The changes are durable on success. Aborted if a container has interfered.
absl::Status ApplyChanges(const std::vector<Change>& changes, const Directory& volume,
                          const Blobs& blobs, const ApplyOptions& options);

// Creates the directory `path` and its parents, as far as they are missing.
absl::Status MakeDirectories(const Directory& root, const std::string& path);

// Checks that the engine finds the source of a mount without following a link, and creates a
// missing directory as Docker Compose does.
absl::Status PrepareMountSource(const Directory& volume, const model::DataContent& content);

}  // namespace keelson::content
