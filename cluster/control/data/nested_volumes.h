// Shows a volume inside the mount of a directory above it. Such a volume began before that
// directory was mounted, so its files are not in the directory's volume.
#pragma once

#include <vector>

#include "cluster/control/data/project_data.h"
#include "cluster/control/data/volume_choice.h"

namespace keelson::control {

// Takes the files of the inner volumes out of `outer->files`, adds a mount for each of those
// volumes to the service, and returns these mounts. Their content has no manifest yet.
std::vector<DataPath> NestInnerVolumes(const VolumeChoice& choice, DataPath* outer,
                                       model::ApplicationSpec* application);

// Whether NestInnerVolumes has added the mount.
bool IsNestedMount(const model::MountSpec& mount);

}  // namespace keelson::control
