// Makes all backups of a cluster at once.
#pragma once

#include "cluster/control/volumes/backups.h"
#include "cluster/recovery/recover.h"

namespace keelson::recovery {

// Saves the volumes of each application that has a target, and then the releases and the store. An
// error means that the latter has failed. Blocks.
absl::StatusOr<RecoveryResult> BackUpEverything(const control::Context& context,
                                                const Reporter& report);

// Runs the request to its end. Reports each step, and its bytes every few seconds.
absl::Status RunReported(const control::Context& context, const model::AppId& app,
                         const model::BackupRequest& request, const Reporter& report);

}  // namespace keelson::recovery
