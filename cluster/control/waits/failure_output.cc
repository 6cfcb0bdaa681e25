#include "cluster/control/waits/failure_output.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/containers/logs.h"
#include "cluster/control/containers/removed_containers.h"

namespace keelson::control {
namespace {

bool ShowsFailure(const model::TaskStatus& status) {
  return status.failing() || status.phase == model::Phase::kFailed;
}

}  // namespace

Future<Done> FailureOutput::ReportFailed(const model::ClusterView& view) {
  return ReportLastLines(TasksOfRelease(view, ShowsFailure), Attempt::kFirst);
}

Future<Done> FailureOutput::ReportRemaining(const model::ClusterView& view) {
  std::vector<TaskLocation> tasks = TasksOfRelease(view, HasFailedOrRestarted);
  // The restarts of a container that ran before this rollout are not its cause.
  std::erase_if(
      tasks, [this](const TaskLocation& task) { return !WasPlacedSince(task, rollout_.revision); });
  KEELSON_AWAIT_RESULT(removed, FindRemovedContainers(context_, view, rollout_.app));
  if (!removed.ok()) co_return Done();
  for (TaskLocation& task : std::exchange(unread_, {})) {
    reported_.erase({task.host.name, task.container});
    tasks.push_back(std::move(task));
  }
  for (const RemovedContainers::Container& container : removed->containers) {
    if (container.failed && WasPlacedSince(container.task, rollout_.revision)) {
      tasks.push_back(container.task);
    }
  }
  KEELSON_AWAIT(ReportLastLines(std::move(tasks), Attempt::kLast));
  co_return Done();
}

std::vector<TaskLocation> FailureOutput::TasksOfRelease(const model::ClusterView& view,
                                                        Predicate counts) const {
  std::vector<TaskLocation> tasks = LocateTasks(view, rollout_.app);
  std::erase_if(tasks, [&](const TaskLocation& task) {
    const model::Task& records = view.tasks().at({task.host.name, task.allocation});
    KEELSON_CHECK(records.allocation && records.status, "a located task has both records");
    return task.host_is_lost || records.allocation->release != rollout_.release ||
           !counts(*records.status);
  });
  return tasks;
}

Future<Done> FailureOutput::ReportLastLines(std::vector<TaskLocation> tasks, Attempt attempt) {
  const api::LogOptions options{.tail = 10,
                                .timeout = absl::Seconds(attempt == Attempt::kFirst ? 5 : 15)};
  std::erase_if(tasks, [this](const TaskLocation& task) {
    return !reported_.emplace(task.host.name, task.container).second;
  });
  KEELSON_AWAIT_RESULT(logs, ReadLogs(context_, tasks, options));
  if (!logs.ok()) co_return Done();
  std::stable_sort(logs->lines.begin(), logs->lines.end(),
                   [](const LogLine& a, const LogLine& b) { return a.task < b.task; });
  for (const LogLine& line : logs->lines) {
    const TaskLocation& task = tasks[line.task];
    context_.Report(FailedTaskOutput{task.slot, task.host.name, line.entry.text});
  }
  if (attempt == Attempt::kFirst) {
    for (size_t i = 0; i < tasks.size(); ++i) {
      const auto is_own = [i](const LogLine& line) { return line.task == i; };
      if (std::none_of(logs->lines.begin(), logs->lines.end(), is_own)) unread_.push_back(tasks[i]);
    }
    co_return Done();
  }
  for (const MergedLogs::Missing& log : logs->missing) {
    if (absl::IsNotFound(log.cause)) continue;  // The host keeps no empty log.
    const TaskLocation& task = tasks[log.task];
    context_.Report(
        FailedTaskOutput{task.slot, task.host.name,
                         absl::StrCat("(its log is missing: ", log.cause.message(), ")")});
  }
  co_return Done();
}

}  // namespace keelson::control
