// Explains why the tasks of a service run where they do, or do not run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/app_records.h"
#include "cluster/model/task_health.h"

namespace keelson::control {

struct Explanation {
  struct PlacedTask {
    int64_t slot = 0;
    std::string host = {};
    model::Millis since = 0;
    std::string reason = {};   // why the scheduler chose this host
    std::string message = {};  // from the task's status; may be empty
    std::optional<model::TaskProblem> problem = {};
  };
  struct Candidate {
    std::string host = {};
    // Why the host cannot take another task, without a subject: "is cordoned".
    std::optional<std::string> objection = {};
  };
  std::vector<PlacedTask> placed = {};
  std::vector<model::Waiting> waiting = {};
  std::vector<Candidate> hosts = {};
};

// NotFound if the desired release has no such service.
Future<Explanation> ExplainService(const Context& context, ServiceId service);

}  // namespace keelson::control
