#include "cluster/agent/tasks/stop_steps.h"

#include "cluster/agent/tasks/hooks.h"
#include "cluster/agent/tasks/names.h"
#include "cluster/agent/tasks/pre_start.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/volume_api.h"
#include "cluster/model/volume.h"

namespace keelson::agent {
namespace {

// No later container has a job's slot, so these go with the container, as with `docker run --rm`.
std::vector<std::string> AnonymousVolumesOfJob(const engine::Container& container) {
  std::vector<std::string> names;
  const auto slot = model::SlotId::Parse(container.Label(engine::kSlotLabel));
  if (!slot || container.Label(engine::kHashLabel) != model::kJobHash) return names;
  for (const auto& [target, name] : container.volumes) {
    if (name == model::AnonymousVolumeName(*slot, target) ||
        name == model::DistinctVolumeName(*slot, target))
      names.push_back(name);
  }
  return names;
}

// Only a user who has requested the stop waits for these results.
void NoteStopHooks(const absl::Status& result, std::string printed, Task& task) {
  task.observed.pre_stop_output.reset();
  task.observed.pre_stop_failure.reset();
  if (!task.desired || !task.desired->stopped) return;
  if (!printed.empty()) task.observed.pre_stop_output = std::move(printed);
  if (!result.ok()) task.observed.pre_stop_failure = std::string(result.message());
}

}  // namespace

client::Future<Done> StopContainer(engine::Link& link, TaskTable& tasks, model::AllocationId id,
                                   const Drain& drain, const AgentLog& log) {
  // The time that the engine may take beyond the container's grace period.
  constexpr absl::Duration kStopSlack = absl::Seconds(20);
  Task& task = tasks.Acting(id);
  KEELSON_CHECK(task.observed.container.has_value(), "only an existing container is stopped");
  const engine::Container container = *task.observed.container;
  const JsonObject fields = JsonObject().Text("container", id.str());
  const std::optional<int64_t> grace = task.desired ? task.desired->stop_timeout : std::nullopt;
  const absl::Duration limit =
      (grace ? absl::Seconds(*grace) : container.stop_timeout) + kStopSlack;
  const bool had_traffic = task.reported && task.reported->ready();
  task.observed.draining = true;
  tasks.Report(id);
  if (had_traffic) {
    KEELSON_AWAIT_RESULT(drained, drain(container.address));
    if (!drained.ok())
      log.Warn("stopping a container that is not drained", drained.status(), fields);
  }
  if (container.run == engine::Container::Run::kRunning) {
    std::string printed;
    KEELSON_AWAIT_RESULT(
        ran, RunHooks(link, container, "pre_stop", PreStopHooksOf(container), &printed));
    NoteStopHooks(ran.status(), std::move(printed), task);
    if (!ran.ok())
      log.Warn("stopping a container whose pre_stop hook failed", ran.status(), fields);
  }
  KEELSON_AWAIT_RESULT(stopped, link.Run(engine::StopContainer(container.id, limit, grace)));
  if (!stopped.ok() && !absl::IsNotFound(stopped.status())) co_return stopped.status();
  KEELSON_AWAIT_OK(tasks.Refresh(container.id));
  co_return Done();
}

client::Future<Done> RemoveContainer(engine::Link& link, TaskTable& tasks, model::AllocationId id) {
  const std::optional<engine::Container> container = tasks.Acting(id).observed.container;
  if (!container) co_return Done();
  tasks.Acting(id).removing = true;
  if (!container->Label(engine::kPreStartLabel).empty()) {
    KEELSON_AWAIT(RemovePreStartStep(link, container->id));
  }
  KEELSON_AWAIT_RESULT(removed,
                       link.Run(engine::RemoveContainer(container->id, engine::IfRunning::kKill)));
  tasks.Acting(id).removing = false;
  if (!removed.ok() && !absl::IsNotFound(removed.status())) co_return removed.status();
  for (const std::string& name : AnonymousVolumesOfJob(*container))
    KEELSON_AWAIT(link.Run(engine::RemoveVolume(name)));
  KEELSON_AWAIT_OK(tasks.Refresh(container->id));
  co_return Done();
}

}  // namespace keelson::agent
