// Reports the last log lines of each container that fails during a rollout, once.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/control/application_store.h"
#include "cluster/control/containers/tasks.h"

namespace keelson::control {

// A log that cannot be read is no error: the task's status gives the cause as well. The reporter
// and `view` must outlive each future.
class FailureOutput {
 public:
  FailureOutput(const Context& context, Rollout rollout)
      : context_(context), rollout_(std::move(rollout)) {}

  // Reports FailedTaskOutput for the tasks that `view` shows as failed.
  Future<Done> ReportFailed(const model::ClusterView& view);

  // Call it once the rollout has failed. It adds the containers that were restarted, and those that
  // the scheduler has removed before any view showed their failure. It tries the logs again that
  // have yielded no line, and reports those that it cannot read.
  Future<Done> ReportRemaining(const model::ClusterView& view);

 private:
  using Predicate = bool (*)(const model::TaskStatus&);

  std::vector<TaskLocation> TasksOfRelease(const model::ClusterView& view, Predicate counts) const;
  enum class Attempt { kFirst, kLast };
  Future<Done> ReportLastLines(std::vector<TaskLocation> tasks, Attempt attempt);

  const Context& context_;
  const Rollout rollout_;
  std::set<std::pair<std::string, std::string>> reported_;  // hosts and containers
  std::vector<TaskLocation> unread_;                        // the first attempt has yielded no line
};

}  // namespace keelson::control
