#include "cluster/agent/monitors/engine_outage.h"

#include "cluster/agent/mutants.h"
#include "cluster/model/task_health.h"

namespace keelson::agent {

TaskStatuses EngineOutage::KnownStatuses() const {
  if (parts_.containers.has_synced()) return parts_.report.statuses();
  TaskStatuses stored;
  for (const auto* const entry : parts_.view.TasksOn(host_)) {
    const auto& [id, task] = *entry;
    if (task.status && !task.unreadable) stored[id.allocation] = *task.status;
  }
  return stored;
}

bool EngineOutage::MayGiveUp(const model::AllocationId& id) const {
  // An engine that merely hangs may still carry out a request to start the container.
  if (!absl::IsUnavailable(parts_.containers.engine_error())) return false;
  if (parts_.local.allocations.contains(id)) return false;
  const auto task = parts_.view.tasks().find({host_, id});
  if (task == parts_.view.tasks().end() || task->second.allocation) return false;
  const model::Allocation* const former = task->second.former.get();
  if (former == nullptr) return false;
  // The engine may restart the container when it returns, beside its successor.
  return !model::UnfencedSharedVolumeOf(*former) || ReplicasOf(*former->spec) > 1;
}

client::Future<Done> EngineOutage::Update() {
  if (kMutantEngineDownStaysReady) co_return Done();
  std::set<std::string> asked;
  for (const auto& [id, status] : KnownStatuses()) {
    if (!status.container.empty()) asked.insert(status.container);
  }
  const auto scan = [this, asked]() -> absl::StatusOr<std::set<std::string>> {
    if (kMutantLiveRestoreIgnored) return std::set<std::string>();
    return ContainersOf(parts_.sensors.ProcessesOf(asked));
  };
  const client::EventLoop::Instant last_resync = parts_.containers.last_resync();
  KEELSON_AWAIT_VALUE(alive, parts_.workers.Run(scan));
  if (parts_.containers.last_resync() != last_resync) co_return Done();
  for (auto& [id, status] : KnownStatuses()) {
    const bool has_ended = asked.contains(status.container) && !alive.contains(status.container);
    if (!has_ended && !status.container.empty()) continue;
    if (parts_.containers.has_synced()) {
      parts_.containers.MarkEnded(id);
      if (MayGiveUp(id)) parts_.containers.GiveUp(id);
    } else if (MayGiveUp(id)) {
      parts_.report.CorrectStoredStatus(id, std::nullopt);
    } else if (status.running) {
      DescribeEndedUnseen(status);
      parts_.report.CorrectStoredStatus(id, status);
    }
  }
  co_return Done();
}

}  // namespace keelson::agent
