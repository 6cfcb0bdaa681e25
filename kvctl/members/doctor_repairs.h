// What the members' metrics and alarms show of damage to their data, and of its repair.
#pragma once

#include <string>
#include <vector>

#include "kvctl/members/doctor.h"

namespace keelson::kvctl {

// Returns nothing for healthy members, and for members that have no such metrics.
std::vector<Finding> DiagnoseRepairs(const std::vector<MemberFacts>& members);

std::string AdviceOnAlarm(const client::Alarm& alarm, const std::vector<MemberFacts>& members);

}  // namespace keelson::kvctl
