// Predicts which edits of a project's data a deployment would withhold.
#pragma once

#include <vector>

#include "cluster/control/data/project_data.h"

namespace keelson::control {

// Changes the mounts of `package` as SendProjectData would, but uploads no file and changes no
// volume. If a host cannot be asked, the edits count as deliverable. Reports DataNotice.
// REQUIRES: `view` and `package` outlive the future.
Future<Done> PreviewProjectData(const Context& context, const model::ClusterView& view,
                                std::vector<DataPath> paths, compose::Package* package);

}  // namespace keelson::control
