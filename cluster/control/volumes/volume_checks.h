// Finds the changes of a project's named volumes that would not have the effect that users expect.
#pragma once

#include "cluster/control/data/project_data.h"

namespace keelson::control {

// FailedPrecondition if the file changes the `driver` or `driver_opts` of a volume that exists,
// because the engine would keep the former ones. Reports DataNotice if they have differed before.
absl::Status CheckVolumeOptions(const Context& context, const model::ClusterView& view,
                                const model::ApplicationSpec& application);

// Reports DataNotice for each new volume that the project has had under its former name. As in
// Docker Compose, a renamed project gets new volumes.
void ReportVolumesOfFormerName(const Context& context, const model::ClusterView& view,
                               const compose::Package& package);

}  // namespace keelson::control
