// A directory of the project is sent file by file, so hard links arrive as separate files.
#pragma once

#include <string>
#include <vector>

#include "cluster/compose/pack.h"

namespace keelson::compose {

// Returns one warning for each writable directory in which a file has two names. Reads the disk,
// and ignores what is unreadable.
std::vector<std::string> HardLinkWarnings(const std::vector<Mount>& mounts);

}  // namespace keelson::compose
