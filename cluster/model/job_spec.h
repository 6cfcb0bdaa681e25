// `x-schedule` of a service (docs/applications/jobs.md). Such a service is stored with no replicas.
#pragma once

#include <string>

#include "absl/time/time.h"
#include "cluster/model/origin.h"

namespace keelson::model {

struct ScheduleSpec {
  std::string cron = {};
  std::string timezone = "UTC";
  absl::Duration timeout = absl::Hours(24);
  friend bool operator==(const ScheduleSpec&, const ScheduleSpec&) = default;
};
void Describe(Fields<ScheduleSpec>& field);

// Whether the text has the form of a name in the time zone database, and leads to no other file.
bool IsZoneName(const std::string& name);

}  // namespace keelson::model
