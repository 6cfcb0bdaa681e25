// Migrations and the schema that they find. `rollout undo` runs no earlier version on a newer
// schema, by the rule of an automatic rollback (schedule/rollback.h). A restore reports an old one.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/application_store.h"
#include "cluster/model/backup_records.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Changes `restored`, an earlier release that has been ready. Each of its one-off services keeps
// the present version if that runs or has completed, and is left out if it would start again.
// Returns a sentence for each change. `view` has the tasks of the application.
std::vector<std::string> SpareOneOffs(const model::ClusterView& view,
                                      const StoredApplication& stored,
                                      model::ApplicationSpec* restored);

// Returns a warning for each one-off service that has run on the data of `restored` after its
// backup. It must not run again by itself: the restore may be meant to undo it.
std::vector<std::string> WarnOfUndoneOneOffs(const model::ClusterView& view,
                                             const model::AppId& app,
                                             const std::vector<model::BackupResult>& restored);

}  // namespace keelson::control
