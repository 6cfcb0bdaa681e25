// Decides which backup goes into which volume, and on which host. It has no effects.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/backup/catalog.h"
#include "cluster/model/move.h"

namespace keelson::backup {

struct RestoredVolume {
  model::VolumeBackup backup = {};
  // It has at least one mount. Its rule is also set if it gets no backups of its own.
  model::CoveredVolume into = {};
};
using RestoredVolumes = std::map<std::string, RestoredVolume>;  // By the name of `into`.

struct RestoreScope {
  const model::ClusterView& view;
  const model::AppId& app;
  const std::optional<model::ApplicationSpec>& application;
  const model::BackupCoverage& coverage;
};

// For each volume of the application: the backup called `name`, or else the newest one. The backups
// may be those of another application; volumes then correspond by their service and target.
RestoredVolumes MatchBackups(const RestoreScope& scope, const Catalog& complete,
                             const std::optional<std::string>& name);

// Returns `required`, `preferred` or else the least busy host, that can run all of `slots`.
// `avoided` is the last choice.
struct HostChoice {
  std::optional<std::string> required = {};
  std::optional<std::string> preferred = {};
  std::optional<std::string> avoided = {};
};
absl::StatusOr<std::string> ChooseHost(const RestoreScope& scope,
                                       const std::set<model::SlotId>& slots,
                                       const HostChoice& choice);

// The volumes that switch together on one host.
struct RestoreGroup {
  RestoredVolumes volumes = {};
  model::Move move = {};
};

// Adds a note to `request` for each volume that is left out.
absl::StatusOr<std::vector<RestoreGroup>> PlanRestore(const RestoreScope& scope,
                                                      const Catalog& complete, model::Millis now,
                                                      model::BackupRequest* request);

// The name or the path that the former data gets if it is on the host of `next`.
inline std::string SetAsideName(const std::string& name, const model::Volume& next) {
  return name + ".before-" + model::BackupName(next.generation);
}

// Whether the files of this host path arrive with those of another one.
bool IsPartOfAnother(const model::Move& move, const std::string& name);

// Fails if a volume of `move` has another generation than at the planning, or is being moved.
absl::Status CheckUnchanged(const model::ClusterView& view, const model::Move& move);

}  // namespace keelson::backup
