// Which volumes of an application are backed up, how, and whether their backups are current.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/backup_records.h"
#include "cluster/model/cluster_view.h"

namespace keelson::model {

struct CoveredVolume {
  DataMount data = {};
  std::map<SlotId, std::string> mounts = {};  // The target in each slot that uses it.
  std::optional<Volume> record = {};          // Absent until a container has used it.
  // Absent if it gets no backups. `schedule`, `keep`, `method` and `max_pause` are set.
  std::optional<BackupRule> rule = {};
  std::optional<std::string> unsupported = {};  // Why no rule can apply.
  std::optional<VolumeBackup> newest = {};
  std::optional<BackupAttempt> failed = {};
  std::optional<BackupAttempt> drill = {};

  // `newest`, unless the volume has been removed or has started empty since.
  std::optional<VolumeBackup> LastGood() const;
  // The first scheduled time that has no backup. A volume that has started empty waits for it too,
  // so that a user who is about to restore does not find an empty backup as the newest.
  std::optional<Millis> Due() const;
};

struct BackupCoverage {
  static constexpr char kUnmounted[] = "no deployed service mounts it";

  std::optional<std::string> target = {};
  std::optional<BackupSchedule> drill = {};
  std::map<std::string, CoveredVolume> volumes = {};
  std::set<std::string> unmounted = {};  // Data of jobs and of former services. It gets no backups.
  std::set<std::string> unmatched = {};  // Rules that only a VOLUME of an image could still match.
  std::vector<std::string> errors = {};  // Of the configuration.
  std::optional<std::string> retention_error = {};
  std::optional<BackupAttempt> loss = {};
};

BackupCoverage CoverageOf(const ClusterView& view, const ApplicationSpec& application);
// Of ActiveRelease. It is empty if there is none.
BackupCoverage CoverageOf(const ClusterView& view, const AppId& app);

// The desired release, or the one to which it was rolled back. Null if there is none.
const Release* ActiveRelease(const ClusterView& view, const AppId& app);

}  // namespace keelson::model
