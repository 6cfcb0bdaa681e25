// The jobs controller. A job's container is placed once, and is never replaced.
#pragma once

#include <vector>

#include "cluster/schedule/action.h"
#include "cluster/schedule/admission.h"
#include "cluster/schedule/placer.h"

namespace keelson::schedule {

struct JobsResult {
  Decision decision = {};
  std::vector<model::Waiting> waiting = {};
};

JobsResult ReconcileJobs(const model::AppView& view, const std::vector<AppTask>& tasks,
                         const ReleasePlan& release, Admission& admission, Placer& placer);

}  // namespace keelson::schedule
