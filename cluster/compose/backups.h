// Reads the `x-backup` keys of a project (docs/data/volume-backups.md).
#pragma once

#include <string>
#include <vector>

#include "cluster/compose/pack.h"

namespace keelson::compose {

// Gathers the keys into one model::BackupSpec of `document`, the packed application, and removes
// them from its volumes. Returns the mistakes, and adds remarks to `package`.
std::vector<std::string> PackBackups(const Project& project, JsonValue* document, Package* package);

}  // namespace keelson::compose
