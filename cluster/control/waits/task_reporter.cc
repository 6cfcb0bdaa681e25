#include "cluster/control/waits/task_reporter.h"

#include <optional>

#include "cluster/control/cluster_reader.h"

namespace keelson::control {
namespace {

bool HasSameStatus(const TaskChanged& a, const TaskChanged& b) {
  return a.ready == b.ready && (a.ready || a.phase == b.phase) && a.message == b.message;
}

bool IsHealthy(const TaskChanged& task) {
  return (task.ready || task.phase == model::Phase::kComplete) && task.message.empty();
}

}  // namespace

void TaskReporter::Report(const model::ClusterView& view) {
  ReportHosts(view);
  ReportTasks(view);
  ReportWaiting(view);
  is_first_view_ = false;
}

// A port concerns only the application that publishes it, and ends the wait of that one.
void TaskReporter::ReportHosts(const model::ClusterView& view) {
  constexpr size_t kMaxReports = 10;
  for (const auto& [name, host] : view.hosts()) {
    for (model::HostProblem& problem : model::ProblemsOf(view, name)) {
      if (problem.kind == model::HostProblem::Kind::kPorts || troubles_.size() == kMaxReports)
        continue;
      if (troubles_.emplace(name, problem.message).second)
        context_.Report(HostTrouble{name, std::move(problem)});
    }
  }
}

void TaskReporter::ReportTasks(const model::ClusterView& view) {
  std::map<TaskKey, TaskChanged> current;
  for (const auto* const entry : view.TasksOf(app_)) {
    const auto& [id, task] = *entry;
    if (!task.allocation || !task.status) continue;
    const model::Allocation& allocation = *task.allocation;
    current[{allocation.slot, id.host}] = {.slot = allocation.slot,
                                           .host = id.host,
                                           .phase = task.status->phase,
                                           .ready = task.status->ready(),
                                           .message = task.status->message};
  }
  for (const auto& [key, task] : current) {
    const auto known = tasks_.find(key);
    if (known != tasks_.end() && HasSameStatus(known->second, task)) continue;
    tasks_[key] = task;
    if (!is_first_view_ || !IsHealthy(task)) context_.Report(task);
  }
}

void TaskReporter::ReportWaiting(const model::ClusterView& view) {
  const model::RolloutStatus* const status = FindRolloutStatus(view, app_);
  if (status == nullptr) return;
  // The reasons of an earlier rollout may advise the very change that the user has just made.
  const std::optional<model::DesiredState>& desired = view.apps().at(app_).desired;
  if (desired && (desired->release != status->release || desired->attempt != status->attempt))
    return;
  std::map<std::string, std::string> current;
  for (const model::Waiting& waiting : status->waiting) current[waiting.service] = waiting.reason;
  for (const auto& [service, reason] : current) {
    if (std::exchange(reasons_[service], reason) == reason) continue;
    context_.Report(ServiceWaiting{.service = {app_, service}, .reason = reason});
  }
}

}  // namespace keelson::control
