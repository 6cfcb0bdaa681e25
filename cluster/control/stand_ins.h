// A user without access to allocations reads endpoints, which lack mounts, labels, hooks and health
// checks. The functions here take the missing fields from the releases and jobs that the user may
// read, so that a command decides as it does for an admin.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::control {

// As ClusterView::Apply, and keeps the stand-ins complete.
// REQUIRES: the view gets endpoints only if it uses them as stand-ins.
absl::Status ApplyWithStandIns(const std::string& key, const std::string* value, int64_t revision,
                               model::ClusterView* view);

}  // namespace keelson::control
