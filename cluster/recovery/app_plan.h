// Chooses the release and the backups with which an application comes back. Has no effect.
#pragma once

#include <set>
#include <string>

#include "cluster/recovery/sources.h"

namespace keelson::recovery {

// Returns the release under which the newest data was saved, since a later one may not read that
// data. Without data it is the last one that was ready. Null if no target has either.
const Source* ChooseRelease(const model::ClusterView& saved, const model::AppId& app,
                            const std::vector<Source>& sources, const VolumeSources& volumes);

struct VolumePlan {
  VolumeSources restored = {};
  std::set<std::string> empty = {};    // As the user has asked, or ephemeral.
  std::set<std::string> lacking = {};  // These have no backup, so the application must not start.
  std::map<std::string, model::Volume> lost = {};  // Records for `restored` and `lacking`.
};
VolumePlan PlanVolumes(model::ClusterView saved, const model::ApplicationSpec& application,
                       const VolumeSources& volumes, const std::set<std::string>& new_volumes);

// What the user should know before the application starts on the data of `plan`.
std::set<std::string> CaveatsOf(const model::ClusterView& saved,
                                const model::ApplicationSpec& application, const VolumePlan& plan);

// Returns a record on a host that no cluster has, so that no container starts on the volume.
model::Volume AsLost(const model::Volume& saved);
bool IsLost(const model::Volume& record);

// The volumes that `kvctl down` has left behind, each with its application.
std::map<std::string, model::AppId> VolumesOfRemovedApplications(const model::ClusterView& view);

// Keeps the hosts from creating an empty directory for a host path that the application only reads.
// No backup has such a path. The change replaces no container.
void RequireReadOnlyPaths(model::ApplicationSpec* application);

}  // namespace keelson::recovery
