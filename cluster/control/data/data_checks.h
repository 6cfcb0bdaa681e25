// Finds the changes of a project that would leave its data behind.
#pragma once

#include "cluster/control/data/project_data.h"
#include "cluster/control/data/volume_choice.h"

namespace keelson::control {

// Reports a DataNotice for each volume that a mount of the package no longer shows.
void ReportUnusedData(const Context& context, const model::ClusterView& view,
                      const VolumeChoice& choice, const compose::Package& package);

// FailedPrecondition if a mount that is not deployed yet would start empty, although Docker Compose
// would show data in it. Reports DataNotice if that is merely possible.
absl::Status CheckNewMounts(const Context& context, const model::ClusterView& view,
                            const VolumeChoice& choice, const DataOptions& options,
                            const compose::Package& package);

// FailedPrecondition if a nested mount's volume is on another host than other data of its service.
absl::Status CheckHostOfNestedVolume(const model::ClusterView& view, const DataPath& path,
                                     const model::ServiceSpec& spec,
                                     const std::vector<std::string>& new_volumes);

// Reports how to fetch each of a job's writable `paths` that no deployed service mounts.
void ReportOutputOfJob(const Context& context, const model::ClusterView& view,
                       const model::ApplicationSpec& application,
                       const std::vector<DataPath>& paths);

}  // namespace keelson::control
