// Finds the containers of an application, and the agents of their hosts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

// A task whose container has been created.
struct TaskLocation {
  SlotId slot = {};
  model::AllocationId allocation = {};
  std::string container = {};  // its id in the engine
  api::HostAddress host = {};
  bool host_is_lost = false;
  bool removed = false;  // the application no longer has the container
};

// Whether the scheduler placed the task after it had seen the store's `revision`.
inline bool WasPlacedSince(const TaskLocation& task, int64_t revision) {
  return static_cast<int64_t>(task.allocation.revision()) >= revision;
}

// Returns the tasks of `services`, or of all services if that list is empty, sorted by service and
// slot.
std::vector<TaskLocation> LocateTasks(const model::ClusterView& view, const AppId& app,
                                      const std::vector<std::string>& services = {});

// Returns a task of `service` on a live host: the one in `slot`, or else the first. NotFound if
// there is none.
Future<TaskLocation> FindTask(const Context& context, ServiceId service,
                              std::optional<int64_t> slot);

api::HostAddress AgentAddress(const std::string& host, const model::HostInfo& info);

// Returns the agents of all live hosts, sorted by name.
std::vector<api::HostAddress> LiveAgents(const model::ClusterView& view);

// The same without the hosts whose engine is down or unknown, which must not fail a deployment.
std::vector<api::HostAddress> AgentsWithEngine(const model::ClusterView& view);

// A host may have died a moment ago and still count as live, so callers ping it first.
inline constexpr absl::Duration kPingTimeout = absl::Seconds(1);

}  // namespace keelson::control
