// The runs of services that have `x-schedule`.
#pragma once

#include <string>

#include "cluster/control/containers/tasks.h"
#include "cluster/model/job_records.h"

namespace keelson::control {

// Starts a run outside the schedule, and yields its name.
Future<std::string> StartRun(const Context& context, ServiceId service);

// Yields the run once it has ended. Reports JobWaiting.
Future<model::JobRun> WaitForRun(const Context& context, ServiceId service, std::string name);

struct RunLog {
  model::JobRun run = {};
  std::optional<TaskLocation> source =
      {};  // Absent if the run has printed nothing, or its log is gone.
};
// `name` is that of a run, or that of a service for its newest run.
Future<RunLog> FindRunLog(const Context& context, AppId app, std::string name);

}  // namespace keelson::control
