// Keeps `rollout undo` from running an earlier version of a migration on a newer schema. The rule
// is that of an automatic rollback (schedule/rollback.h).
#pragma once

#include <string>
#include <vector>

#include "cluster/control/application_store.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Changes `restored`, an earlier release that has been ready. Each of its one-off services keeps
// the present version if that runs or has completed, and is left out if it would start again.
// Returns a sentence for each change. `view` has the tasks of the application.
std::vector<std::string> SpareOneOffs(const model::ClusterView& view,
                                      const StoredApplication& stored,
                                      model::ApplicationSpec* restored);

}  // namespace keelson::control
