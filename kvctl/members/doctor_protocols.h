// What the members' metrics show of ZooKeeper's port and of the v2 API.
#pragma once

#include <vector>

#include "kvctl/members/doctor.h"

namespace keelson::kvctl {

// Finds members that lack a protocol which others serve, and keys that block ZooKeeper's tree.
std::vector<Finding> DiagnoseProtocols(const std::vector<MemberFacts>& members);

}  // namespace keelson::kvctl
