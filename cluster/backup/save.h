// Saves the volumes of an order, each by its method.
#pragma once

#include "cluster/backup/site.h"
#include "cluster/backup/work.h"

namespace keelson::backup {

// The entry of a snapshot that holds a dump.
inline constexpr char kDumpEntry[] = "dump";

// Blocks. REQUIRES: the caller holds the repository's lock.
absl::Status SaveVolumes(const Site& site, const restic::Repository& repository,
                         const restic::Control& control, Step& step);

}  // namespace keelson::backup
