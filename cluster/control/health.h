// Whether an application serves, as far as its tasks and their hosts report.
#pragma once

#include <cstdint>
#include <optional>

#include "cluster/control/context.h"
#include "cluster/model/task_health.h"

namespace keelson::control {

struct ApplicationHealth {
  // Slots that should have a serving container, with or without a task. Jobs do not count.
  uint64_t expected = 0;
  uint64_t serving = 0;
  uint64_t completed = 0;                          // tasks that have exited with code 0
  uint64_t stopped = 0;                            // tasks that were stopped on request
  std::optional<model::TaskProblem> problem = {};  // of a slot that does not serve, if one is known

  bool degraded() const { return serving < expected; }
};

ApplicationHealth HealthOf(const model::ClusterView& view, const AppId& app);

// Decides when the wait for a rollout ends once all its containers are ready. Clients may still be
// unable to reach them, but such a fault gets a few seconds to pass.
class ReachabilityWait {
 public:
  enum class State { kReachable, kUndecided, kUnreachable };

  ReachabilityWait(const Context& context, AppId app) : context_(context), app_(std::move(app)) {}

  State Check(const model::ClusterView& view);
  // REQUIRES: the last check has returned kUnreachable.
  const model::TaskProblem& problem() const { return problem_; }

 private:
  const Context& context_;
  const AppId app_;
  std::optional<client::EventLoop::Instant> first_check_;
  model::TaskProblem problem_;
};

}  // namespace keelson::control
