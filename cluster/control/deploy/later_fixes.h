// The corrections of the loader since release d3e5289. pending_fixes.h decides when they apply.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/service_spec.h"

namespace keelson::control {

// Takes back the corrections of `spec` that `stored` lacks, and returns a sentence for each.
std::vector<std::string> HoldBackLaterFixes(const model::ServiceSpec& stored,
                                            model::ServiceSpec* spec);

}  // namespace keelson::control
