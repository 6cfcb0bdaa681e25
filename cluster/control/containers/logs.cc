#include "cluster/control/containers/logs.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/application_store.h"
#include "cluster/control/apps/known_services.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::control {
namespace {

// Appends to `entries`, which keeps the lines that arrived before a failure.
Future<Done> ReadOneLog(Agents& agents, TaskLocation task, api::LogOptions options,
                        std::vector<api::LogEntry>* entries) {
  if (task.host_is_lost) co_return Refused(absl::UnavailableError("the host is lost"));
  KEELSON_AWAIT_OK(agents.Ping(task.host, kPingTimeout));
  const auto append = [entries](const api::LogEntry& entry) {
    entries->push_back(entry);
    return true;
  };
  KEELSON_AWAIT_RESULT(read, agents.ReadLog(task.host, task.container, options, append));
  co_return read;
}

bool WasRolledBack(const model::ClusterView& view, const AppId& app) {
  using Step = model::RolloutStatus::Step;
  const model::RolloutStatus* const status = FindRolloutStatus(view, app);
  return status != nullptr &&
         (status->step == Step::kRollingBack || status->step == Step::kRolledBack);
}

void RetainServices(const std::vector<std::string>& services, RemovedContainers* removed) {
  if (services.empty()) return;
  std::erase_if(removed->containers, [&services](const RemovedContainers::Container& container) {
    return !absl::c_linear_search(services, container.task.slot.service.name);
  });
}

}  // namespace

Future<std::vector<TaskLocation>> FindLogSources(const Context& context, AppId app,
                                                 std::vector<std::string> services) {
  if (!context.agents.ok()) co_return context.agents.status();
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  if (absl::Status known = CheckServicesExist(view, app, services); !known.ok()) co_return known;
  std::vector<TaskLocation> tasks = LocateTasks(view, app, services);
  if (!WasRolledBack(view, app)) co_return std::move(tasks);
  KEELSON_AWAIT_VALUE(removed, FindRemovedContainers(context, view, app));
  RetainServices(services, &removed);
  // Without a quorum this read fails, and only the present containers are shown.
  KEELSON_AWAIT_RESULT(stored, ReadApplication(context, app));
  for (const RemovedContainers::Container& container : removed.containers) {
    if (stored.ok() && container.failed && WasPlacedSince(container.task, stored->desired_revision))
      tasks.push_back(container.task);
  }
  co_return std::move(tasks);
}

Future<RemovedContainers> FindPreviousLogSources(const Context& context, AppId app,
                                                 std::vector<std::string> services) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  KEELSON_AWAIT_VALUE(removed, FindRemovedContainers(context, view, app));
  RetainServices(services, &removed);
  for (const RemovedContainers::Container& container : removed.containers) {
    std::erase(services, container.task.slot.service.name);
  }
  if (absl::Status known = CheckServicesExist(view, app, services); !known.ok()) co_return known;
  co_return std::move(removed);
}

Future<MergedLogs> ReadLogs(const Context& context, std::vector<TaskLocation> tasks,
                            api::LogOptions options) {
  KEELSON_CHECK(!options.follow, "a followed log has no end to sort by");
  if (!context.agents.ok()) co_return context.agents.status();
  std::vector<std::vector<api::LogEntry>> entries(tasks.size());
  std::vector<Future<Done>> reads;
  reads.reserve(tasks.size());
  for (size_t i = 0; i < tasks.size(); ++i) {
    reads.push_back(ReadOneLog(**context.agents, tasks[i], options, &entries[i]));
  }
  MergedLogs logs;
  for (size_t i = 0; i < tasks.size(); ++i) {
    const auto read = co_await std::move(reads[i]);
    if (!read.ok()) logs.missing.push_back({i, read.status()});
    for (api::LogEntry& entry : entries[i]) logs.lines.push_back({i, std::move(entry)});
  }
  std::stable_sort(logs.lines.begin(), logs.lines.end(),
                   [](const LogLine& a, const LogLine& b) { return a.entry.time < b.entry.time; });
  co_return std::move(logs);
}

bool MergedLogs::IsComplete() const {
  return absl::c_all_of(missing, [](const Missing& log) {
    return absl::IsNotFound(log.cause) ||
           absl::StrContains(log.cause.message(), "logging driver does not support reading");
  });
}

}  // namespace keelson::control
