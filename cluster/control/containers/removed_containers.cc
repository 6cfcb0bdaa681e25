#include "cluster/control/containers/removed_containers.h"

#include <map>
#include <tuple>
#include <utility>

#include "base/await.h"

namespace keelson::control {
namespace {

using RemovedContainer = RemovedContainers::Container;

Future<std::vector<model::KeptLog>> KeptLogsOn(Agents& agents, api::HostAddress host, AppId app) {
  KEELSON_AWAIT_OK(agents.Ping(host, kPingTimeout));
  KEELSON_AWAIT_RESULT(logs, agents.ListKeptLogs(host, app));
  co_return logs;
}

std::vector<RemovedContainer> ContainersInRemoval(const model::ClusterView& view,
                                                  const AppId& app) {
  std::vector<RemovedContainer> containers;
  for (const auto* const entry : view.TasksOf(app)) {
    const auto& [id, task] = *entry;
    if (task.allocation || !task.status || task.status->container.empty()) continue;
    if (task.status->orphan || !view.IsLive(id.host) || !view.hosts().at(id.host).info) continue;
    const TaskLocation location{.slot = *task.slot(),
                                .allocation = id.allocation,
                                .container = task.status->container,
                                .host = AgentAddress(id.host, *view.hosts().at(id.host).info),
                                .removed = true};
    containers.push_back({location, HasFailedOrRestarted(*task.status)});
  }
  return containers;
}

std::vector<RemovedContainer> SortedWithoutDuplicates(std::vector<RemovedContainer> containers) {
  std::map<std::tuple<SlotId, uint64_t, std::string, std::string>, RemovedContainer> sorted;
  for (RemovedContainer& container : containers) {
    const TaskLocation& task = container.task;
    sorted[{task.slot, task.allocation.revision(), task.host.name, task.container}] = container;
  }
  containers.clear();
  for (auto& [key, container] : sorted) containers.push_back(std::move(container));
  return containers;
}

}  // namespace

bool HasFailedOrRestarted(const model::TaskStatus& status) {
  return status.failing() || status.phase == model::Phase::kFailed || status.restarts > 0;
}

// An agent keeps a log before it removes the container. A container that `view` no longer has is
// therefore in the list of its agent.
Future<RemovedContainers> FindRemovedContainers(const Context& context,
                                                const model::ClusterView& view, AppId app) {
  if (!context.agents.ok()) co_return context.agents.status();
  RemovedContainers found{.containers = ContainersInRemoval(view, app)};
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live) found.silent_hosts.push_back({name, absl::UnavailableError("it is lost")});
  }
  const std::vector<api::HostAddress> hosts = LiveAgents(view);
  std::vector<Future<std::vector<model::KeptLog>>> calls;
  calls.reserve(hosts.size());
  for (const api::HostAddress& host : hosts)
    calls.push_back(KeptLogsOn(**context.agents, host, app));
  for (size_t i = 0; i < hosts.size(); ++i) {
    const auto logs = co_await std::move(calls[i]);
    if (!logs.ok()) {
      found.silent_hosts.push_back({hosts[i].name, logs.status()});
      continue;
    }
    for (const model::KeptLog& log : *logs) {
      const TaskLocation task{.slot = log.slot,
                              .allocation = log.allocation,
                              .container = log.container,
                              .host = hosts[i],
                              .removed = true};
      found.containers.push_back({task, log.failed});
    }
  }
  found.containers = SortedWithoutDuplicates(std::move(found.containers));
  co_return std::move(found);
}

}  // namespace keelson::control
