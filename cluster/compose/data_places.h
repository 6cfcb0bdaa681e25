// Names the volumes that can hold a path beside the compose file. Paths are written as in the
// model: ".", "./data" or "../data".
#pragma once

#include <optional>
#include <string>

#include "cluster/compose/pack.h"

namespace keelson::compose {

// Sets `real_path`, `places`, `link_volume` and `is_empty`. `entry` is absent for a missing path.
void LocateMount(const Project& project, Files& files, const std::optional<Entry>& entry,
                 Mount* mount);

// Warns of mounts that overlap only through a parent of the project or a link that leaves it. They
// cannot share a volume, because that would depend on the checkout.
void RemarkOnSeparateCopies(Files& files, Package* package);

struct VolumeRoot {
  std::string path = {};
  Mount::Place place = {};
};

// Returns the path after which a volume of `application` is named. The name has lost the path's
// separators, so the function tries the usual ones against the name's hash. Returns nothing for
// other volumes, and for a path with characters other than letters, digits, spaces and "/._-".
std::optional<VolumeRoot> RootOfVolume(const std::string& application, const std::string& volume);

// Whether the name of `volume` begins as those of the paths below `directory` do.
bool MayLieBelow(const std::string& application, const std::string& volume,
                 const std::string& directory);

// Returns the rest of `path` if it lies below `directory`.
std::optional<std::string> PathBelow(const std::string& directory, const std::string& path);

}  // namespace keelson::compose
