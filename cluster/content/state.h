// What a host remembers of the deliveries to one volume. Only this folder includes it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/content/store.h"

namespace keelson::content {

struct Store::State {
  std::string delivered = {};  // a manifest of the whole volume
  // The subpaths whose files are in `delivered`, with a slash in front.
  std::set<std::string> known = {};
  // By "SERVICE/SUBPATH": the manifest that the mount received last.
  std::map<std::string, std::string> mounts = {};
  std::vector<std::string> history = {};  // the latest manifests, for rollbacks
  // The files that containers have created and users have downloaded, with C escapes, newest first.
  std::vector<std::string> fetched = {};
  model::Origin origin = {};
};

// Returns the manifest of a mount of `subpath`, with paths that are relative to the volume.
absl::StatusOr<Manifest> ReadWanted(const Blobs& blobs, const std::string& digest,
                                    const std::string& subpath);

}  // namespace keelson::content
