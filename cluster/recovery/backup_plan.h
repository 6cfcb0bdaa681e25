// Decides when the store and the releases are saved, and where. Has no effect.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/drivers/restic/repository.h"
#include "cluster/model/backup_schedule.h"
#include "cluster/model/backup_target.h"
#include "cluster/model/cluster_view.h"

namespace keelson::recovery {

// Numbers begin again after `kvctl down`, so the time belongs to the name of a release.
struct ReleaseId {
  model::AppId app = {};
  int64_t number = 0;
  model::Millis at = 0;

  restic::Tags ToTags() const;
  // Nothing for a snapshot of anything else.
  static std::optional<ReleaseId> Of(const restic::Snapshot& snapshot);
  friend auto operator<=>(const ReleaseId&, const ReleaseId&) = default;
};

struct BackupPlan {
  model::BackupSchedule schedule = model::BackupSchedule::Daily();
  model::Retention keep = model::kDefaultRetention;
  std::set<ReleaseId> releases = {};
  std::string request = {};
  model::StoreBackupStatus last = {};
  std::set<std::string> secrets = {};  // Their names; see sealed_records.h.

  std::string HashOfReleases() const;  // And of the secrets.
  bool IsDue(model::Millis now) const;
  // Whether a backup at `now` is neither the first one, scheduled, requested nor a retry.
  bool FollowsOnlyDeployment(model::Millis now) const;
  // The status after an attempt.
  model::StoreBackupStatus After(model::Millis start, model::Millis end, bool has_store,
                                 const absl::Status& result, const absl::Status& loss = {}) const;
};

// By target: the cluster's default one, and each that an application names.
std::map<std::string, BackupPlan> PlanBackups(const model::ClusterView& view);

// The last release that was ready, or else the one that has failed or is stopped. Null during the
// first rollout, whose images may not have arrived.
const model::Release* SettledRelease(const model::AppView& app);

// FailedPrecondition while `kvctl cluster recover` is unfinished.
absl::Status CheckNoRecovery(const model::ClusterView& view);

}  // namespace keelson::recovery
