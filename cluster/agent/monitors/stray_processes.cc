#include "cluster/agent/monitors/stray_processes.h"

#include <map>
#include <set>
#include <string>
#include <utility>

#include "cluster/agent/tasks/pre_start.h"
#include "cluster/drivers/engine/container_api.h"

namespace keelson::agent {
namespace {

using ContainersById = std::map<std::string, engine::Container>;

client::Future<std::set<std::string>> ListOwnContainerIds(engine::Link& link) {
  KEELSON_AWAIT_VALUE(listed, link.Run(engine::ListContainers(engine::kAllocationLabel)));
  std::set<std::string> ids;
  for (const engine::ContainerSummary& container : listed) {
    ids.insert(container.id);
    if (!container.labels.contains(engine::kPreStartLabel)) continue;
    KEELSON_AWAIT_RESULT(step, link.Run(engine::InspectContainer(StepNameOf(container.id))));
    if (!step.ok() && !engine::IsEngineError(step.status())) co_return step.status();
    if (step.ok()) ids.insert(step->id);
  }
  co_return ids;
}

// Yields those of the containers that should have no process.
client::Future<ContainersById> StoppedAmong(engine::Link& link, std::set<std::string> ids) {
  using Run = engine::Container::Run;
  ContainersById stopped;
  for (const std::string& id : ids) {
    KEELSON_AWAIT_RESULT(container, link.Run(engine::InspectContainer(id)));
    if (!container.ok() && !engine::IsEngineError(container.status())) co_return container.status();
    if (container.ok() && container->run != Run::kRunning && container->run != Run::kPaused)
      stopped.emplace(id, *container);
  }
  co_return stopped;
}

// An inspection waits for a start that is in progress. So a process is stray if it has existed
// before an inspection that reports its container as stopped, and still exists afterwards.
client::Future<ContainersById> KillStraysOnce(const StraySearch& search,
                                              std::set<std::string> ids) {
  Sensors& sensors = search.sensors;
  const auto scan = [&sensors, ids]() -> absl::StatusOr<Processes> {
    return sensors.ProcessesOf(ids);
  };
  KEELSON_AWAIT_VALUE(processes, search.workers.Run(scan));
  KEELSON_AWAIT_VALUE(stopped, StoppedAmong(search.link, ContainersOf(processes)));
  if (stopped.empty()) co_return stopped;
  Processes strays = processes;
  std::erase_if(strays, [&](const auto& process) { return !stopped.contains(process.second); });
  const auto kill = [&sensors, strays]() -> absl::StatusOr<Processes> {
    return sensors.Kill(strays);
  };
  KEELSON_AWAIT_VALUE(killed, search.workers.Run(kill));
  const std::set<std::string> affected = ContainersOf(killed);
  std::erase_if(stopped, [&](const auto& entry) { return !affected.contains(entry.first); });
  co_return stopped;
}

}  // namespace

client::Future<std::vector<model::AllocationId>> EndStrayProcesses(StraySearch search) {
  // A further round finds new children, and waits for the exits. A killed process that hangs in the
  // kernel never runs its program again, so it must not block the other containers of the host.
  constexpr int kMaxRounds = 20;
  constexpr absl::Duration kRoundInterval = absl::Milliseconds(100);
  KEELSON_AWAIT_VALUE(ids, ListOwnContainerIds(search.link));
  std::vector<model::AllocationId> allocations;
  for (int round = 0; round < kMaxRounds && !ids.empty(); ++round) {
    if (round > 0) KEELSON_AWAIT(search.loop.Sleep(kRoundInterval));
    KEELSON_AWAIT_VALUE(affected, KillStraysOnce(search, std::exchange(ids, {})));
    for (const auto& [id, container] : affected) {
      ids.insert(id);
      if (round > 0) continue;
      search.log.Warn("killed the processes of a container that the engine reports as stopped",
                      JsonObject().Text("container", container.name));
      const auto allocation = model::AllocationId::Parse(container.Label(engine::kAllocationLabel));
      if (allocation) allocations.push_back(*allocation);
    }
  }
  co_return allocations;
}

}  // namespace keelson::agent
