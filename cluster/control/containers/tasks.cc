#include "cluster/control/containers/tasks.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::control {

api::HostAddress AgentAddress(const std::string& host, const model::HostInfo& info) {
  return {.name = host, .address = absl::StrCat(info.address, ":", info.port)};
}

std::vector<api::HostAddress> LiveAgents(const model::ClusterView& view) {
  std::vector<api::HostAddress> agents;
  for (const auto& [name, host] : view.hosts()) {
    if (host.live && host.info) agents.push_back(AgentAddress(name, *host.info));
  }
  return agents;
}

std::vector<api::HostAddress> AgentsWithEngine(const model::ClusterView& view) {
  std::vector<api::HostAddress> agents = LiveAgents(view);
  std::erase_if(agents, [&view](const api::HostAddress& agent) {
    const model::HostInfo& info = *view.hosts().at(agent.name).info;
    return !info.engine || model::HasFailed(info.conditions.engine);
  });
  return agents;
}

std::vector<TaskLocation> LocateTasks(const model::ClusterView& view, const AppId& app,
                                      const std::vector<std::string>& services) {
  std::vector<TaskLocation> tasks;
  for (const auto* const entry : view.TasksOf(app)) {
    const auto& [id, task] = *entry;
    if (!task.allocation || !task.status || task.status->container.empty()) continue;
    const model::Allocation& allocation = *task.allocation;
    if (!services.empty() && !absl::c_linear_search(services, allocation.service())) continue;
    TaskLocation location{.slot = allocation.slot,
                          .allocation = id.allocation,
                          .container = task.status->container,
                          .host = {.name = id.host}};
    const auto host = view.hosts().find(id.host);
    if (host != view.hosts().end() && host->second.info) {
      location.host = AgentAddress(id.host, *host->second.info);
      location.host_is_lost = !host->second.live;
    }
    tasks.push_back(std::move(location));
  }
  std::sort(tasks.begin(), tasks.end(), [](const TaskLocation& a, const TaskLocation& b) {
    return std::tie(a.slot, a.allocation) < std::tie(b.slot, b.allocation);
  });
  return tasks;
}

Future<TaskLocation> FindTask(const Context& context, ServiceId service,
                              std::optional<int64_t> slot) {
  const AppId& app = service.app;
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  std::optional<std::string> lost_host;
  for (const TaskLocation& task : LocateTasks(view, app, {service.name})) {
    if (slot && task.slot.number != *slot) continue;
    if (!task.host_is_lost) co_return task;
    lost_host = task.host.name;
  }
  if (lost_host) co_return Refused(absl::UnavailableError(*lost_host + " is lost"));
  co_return Refused(absl::NotFoundError(absl::StrCat("no container of ", service.ToString(),
                                                     " is running; `kvctl ps -p ", app.str(),
                                                     "` lists the containers")));
}

}  // namespace keelson::control
