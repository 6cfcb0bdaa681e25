// Fills a new cluster from the backups of a lost one: README.md.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/control/context.h"
#include "cluster/recovery/sources.h"

namespace keelson::recovery {

struct RecoveryRequest {
  Definitions targets = {};
  std::optional<model::Millis> at = {};    // Ignores later backups.
  std::set<std::string> skipped = {};      // Applications.
  std::set<std::string> new_volumes = {};  // These start empty.
  bool dry_run = false;                    // Only reads the targets. Needs no cluster.
  std::string kvd = "kvd";                 // The program that reads the backup of the store.
  Reporter report = {};
};

// For each application that was not skipped: OK if it is ready, or stopped as it was.
using RecoveryResult = std::map<model::AppId, absl::Status>;

// Blocks. After an error or an interruption, the next call continues. Restored data is
// never restored again. `agents` may be null in a dry run.
absl::StatusOr<RecoveryResult> Recover(const control::Context& context, api::HostClient* agents,
                                       RecoveryRequest request);

}  // namespace keelson::recovery
