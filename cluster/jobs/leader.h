// Writes the decisions of schedules.h while this agent is the scheduler leader.
#pragma once

#include "cluster/agent/leader/duty.h"
#include "cluster/jobs/schedules.h"

namespace keelson::jobs {

// Reads the machine's time zone database.
std::optional<absl::TimeZone> SystemZone(const std::string& name);

agent::Background RunSchedules(const agent::LeaderContext& context, FindZone zones);

}  // namespace keelson::jobs
