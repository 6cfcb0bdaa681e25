// Which images the sweep of a host must keep.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// Returns the images of all stored releases, jobs and allocations. Returns nothing if a record is
// unreadable, because that record may need any image.
std::optional<std::set<std::string>> NeededImages(const model::ClusterView& view);

}  // namespace keelson::agent
