// Keeps anonymous volumes apart whose targets have the same usual name, such as /a/b and /a_b.
#pragma once

#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Sets VolumeOptions::distinct where that is needed. A target keeps the volume that it has, even if
// it shares that one with another target, so no container loses sight of its data.
void SeparateAnonymousVolumes(const model::ClusterView& view, model::ApplicationSpec* application);

}  // namespace keelson::control
