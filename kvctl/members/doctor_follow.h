// What the members' metrics show of a cluster that follows another one, or is fenced.
#pragma once

#include <vector>

#include "kvctl/members/doctor.h"

namespace keelson::kvctl {

// Returns nothing for a primary.
std::vector<Finding> DiagnoseFollowing(const std::vector<MemberFacts>& members);

}  // namespace keelson::kvctl
