// Makes, lists, restores and drills the backups of volumes. The scheduler leader does the work; see
// cluster/backup/README.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "cluster/control/context.h"
#include "cluster/model/backup_coverage.h"

namespace keelson::control {

using BackupProgress = std::function<void(const std::string& step, int64_t bytes)>;

// Yields the finished request, which may have failed for some or all volumes; see BackupOutcomeOf.
// Cancelling the future cancels the work, except for a restore that has begun to switch.
Future<model::BackupRequest> RunBackupRequest(const Context& context, AppId app,
                                              model::BackupRequest request,
                                              BackupProgress progress = {});

absl::Status BackupOutcomeOf(const model::BackupRequest& finished);

// Fails if `x-backup` asks for backups that this cluster cannot make.
absl::Status CheckBackups(const model::ClusterView& view,
                          const model::ApplicationSpec& application);

// Returns the volumes of `app` whose valid copy is lost or missing, each with its newest backup.
std::map<std::string, std::optional<model::VolumeBackup>> BackupsOfLostData(
    const model::ClusterView& view, const AppId& app);

}  // namespace keelson::control
