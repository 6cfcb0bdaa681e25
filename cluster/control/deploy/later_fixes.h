// The corrections of the loader since release d3e5289. pending_fixes.h decides when they apply.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::control {

// Takes back the corrections of `spec` that `stored` lacks, and returns a sentence for each.
std::vector<std::string> HoldBackLaterFixes(const model::ServiceSpec& stored,
                                            model::ServiceSpec* spec);

// Returns a live host whose agent does not know these corrections.
std::optional<std::string> HostWithOlderAgent(const model::ClusterView& view);

}  // namespace keelson::control
