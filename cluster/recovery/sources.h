// The backups in the targets of a recovery file, as the admin's machine reads them. Calls block.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/backup_records.h"
#include "cluster/recovery/backup_plan.h"
#include "cluster/recovery/saved_store.h"
#include "cluster/targets/definition.h"

namespace keelson::recovery {

using Definitions = std::map<std::string, targets::Definition>;
// Receives a line for each repository with a snapshot that cannot be read.
using Warn = std::function<void(const std::string& line)>;

// A snapshot in TARGET/cluster.
struct Source {
  std::string target = {};
  restic::Access access = {};
  restic::Snapshot snapshot = {};
};

// The oldest first. Fails if any target cannot be read, since that one may have the newest.
absl::StatusOr<std::vector<Source>> ListSources(const Definitions& targets, const Warn& warn);

// The newest snapshot of the store that is not after `at`, or null.
const Source* FindStore(const std::vector<Source>& sources, std::optional<model::Millis> at);
// The last release with the application and number of `release` that was deployed by its time.
const Source* FindRelease(const std::vector<Source>& sources, const ReleaseId& release);

absl::StatusOr<SavedStore> FetchStore(const Source& source, const std::string& kvd);

// By volume: the newest backup in any target that is not after `at`.
struct VolumeSource {
  std::string target = {};
  model::VolumeBackup backup = {};
};
using VolumeSources = std::map<std::string, VolumeSource>;
absl::StatusOr<VolumeSources> FindVolumes(const Definitions& targets, const model::AppId& app,
                                          std::optional<model::Millis> at, const Warn& warn);

// Calls `use` with a private temporary directory that has the files of the snapshot.
absl::Status WithFilesOf(const Source& source,
                         const std::function<absl::Status(const std::string& directory)>& use);

// "2030-01-02 13:23:00 UTC"
std::string TimeText(model::Millis time);

}  // namespace keelson::recovery
