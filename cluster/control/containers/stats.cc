#include "cluster/control/containers/stats.h"

#include <deque>
#include <utility>

#include "base/await.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::control {
namespace {

constexpr size_t kMaxAgentCalls = 256;  // Each call occupies a thread.

std::vector<MeasuredContainer> ContainersToMeasure(const model::ClusterView& view,
                                                   const std::optional<AppId>& app,
                                                   const std::vector<std::string>& services) {
  std::vector<MeasuredContainer> result;
  for (const auto& [name, tasks] : view.tasks_by_app()) {
    if (app && name != *app) continue;
    // A view has the tasks of all applications, but the records of only the permitted ones.
    if (!app && !view.apps().contains(name)) continue;
    for (Container& container : ContainersIn(view, name, services)) {
      result.push_back({std::move(container)});
    }
  }
  return result;
}

void AddUsage(const api::ContainerUsage& usage, api::ContainerUsage* sum) {
  sum->cpus += usage.cpus;
  sum->memory += usage.memory;
  sum->memory_limit += usage.memory_limit;
  sum->received += usage.received;
  sum->sent += usage.sent;
  sum->read += usage.read;
  sum->written += usage.written;
  sum->processes += usage.processes;
}

}  // namespace

Future<std::vector<MeasuredContainer>> MeasureContainers(const Context& context,
                                                         std::optional<AppId> app,
                                                         std::vector<std::string> services) {
  const auto agents = ContainerAgentsOf(context);
  if (!agents.ok()) co_return agents.status();
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  std::vector<MeasuredContainer> result = ContainersToMeasure(view, app, services);
  std::deque<std::pair<size_t, Future<api::ContainerUsage>>> calls;
  for (size_t next = 0; next < result.size() || !calls.empty();) {
    if (next == result.size() || calls.size() == kMaxAgentCalls) {
      auto usage = co_await std::move(calls.front().second);
      // NotFound: the container was removed a moment ago.
      if (!absl::IsNotFound(usage.status())) result[calls.front().first].usage = std::move(usage);
      calls.pop_front();
      continue;
    }
    const Container& container = result[next].container;
    if (container.status.running && container.unreachable.ok()) {
      calls.emplace_back(next, (*agents)->Measure(container.task.host, container.task.container));
    } else if (container.status.running) {
      result[next].usage = container.unreachable;
    }
    ++next;
  }
  co_return std::move(result);
}

std::vector<ServiceUsage> SumByService(const std::vector<MeasuredContainer>& containers) {
  std::map<ServiceId, ServiceUsage> services;
  for (const auto& [container, usage] : containers) {
    if (!container.status.running) continue;
    const ServiceId& id = container.task.slot.service;
    ServiceUsage& service = services[id];
    service.service = id;
    service.hosts.insert(container.task.host.name);
    ++service.containers;
    if (usage.ok()) {
      ++service.measured;
      AddUsage(*usage, &service.sum);
    } else {
      service.failures.emplace(container.task.host.name, usage.status());
    }
  }
  std::vector<ServiceUsage> sums;
  sums.reserve(services.size());
  for (auto& [id, service] : services) sums.push_back(std::move(service));
  return sums;
}

Future<ApplicationUsage> ReadUsageHistory(const Context& context, AppId app) {
  const auto agents = ContainerAgentsOf(context);
  if (!agents.ok()) co_return agents.status();
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  ApplicationUsage usage;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live) usage.failures[name] = absl::UnavailableError("the host is lost");
  }
  const std::vector<api::HostAddress> hosts = LiveAgents(view);
  std::vector<Future<std::vector<api::UsageSample>>> calls;
  std::map<std::pair<std::string, int64_t>, api::UsageSample> sums;
  for (size_t i = 0; i < hosts.size(); ++i) {
    while (calls.size() < std::min(hosts.size(), i + kMaxAgentCalls))
      calls.push_back((*agents)->ReadUsageHistory(hosts[calls.size()], app));
    const auto samples = co_await std::move(calls[i]);
    if (!samples.ok()) {
      usage.failures[hosts[i].name] = samples.status();
      continue;
    }
    for (const api::UsageSample& sample : *samples) {
      api::UsageSample& sum = sums[{sample.service, sample.age_seconds}];
      sum = {sample.service, sample.age_seconds, sum.cpus + sample.cpus,
             sum.memory + sample.memory};
    }
  }
  for (auto& [key, sum] : sums) usage.samples.push_back(std::move(sum));
  co_return std::move(usage);
}

}  // namespace keelson::control
