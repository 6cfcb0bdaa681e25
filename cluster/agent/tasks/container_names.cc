#include "cluster/agent/tasks/container_names.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "cluster/agent/tasks/names.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/image_api.h"

namespace keelson::agent {
namespace {

std::string NameAside(const std::string& name, const engine::Container& container) {
  constexpr size_t kShortIdLength = 12;
  return absl::StrCat(name, "-", container.id.substr(0, kShortIdLength));
}

Task* TaskOfContainer(TaskTable& tasks, const engine::Container& container) {
  return tasks.Find(model::AllocationId(container.Label(engine::kAllocationLabel)));
}

// Yields the container that has `name`, if there is one. If that container is being removed, waits
// for the removal: Docker 20.10 lists a container for ever if it is renamed meanwhile.
client::Future<std::optional<engine::Container>> FindNameHolder(client::EventLoop loop,
                                                                engine::Link& link,
                                                                TaskTable& tasks,
                                                                std::string name) {
  constexpr absl::Duration kPollInterval = absl::Milliseconds(20);
  const client::EventLoop::Instant deadline = loop.Now() + absl::Minutes(1);
  while (loop.Now() < deadline) {
    KEELSON_AWAIT_RESULT(holder, link.Run(engine::InspectContainer(name)));
    if (!holder.ok() && !engine::IsEngineError(holder.status())) co_return holder.status();
    if (engine::IsDamagedLayer(holder.status())) {
      KEELSON_AWAIT_OK(tasks.RefreshAll());
      co_return absl::FailedPreconditionError(absl::StrCat(
          "a power loss has damaged the container ", name, " (", holder.status().message(),
          "); if this error stays, remove it on the host with `docker rm`"));
    }
    if (!holder.ok()) co_return std::optional<engine::Container>();
    const Task* const task = TaskOfContainer(tasks, *holder);
    const bool removing =
        holder->run == engine::Container::Run::kRemoving || (task != nullptr && task->removing);
    if (!removing) co_return std::optional(*std::move(holder));
    KEELSON_AWAIT(loop.Sleep(kPollInterval));
  }
  co_return absl::AbortedError(absl::StrCat("the previous ", name, " is still being removed"));
}

// The removal of `holder` does not begin before this has ended.
// REQUIRES: FindNameHolder has yielded `holder` in this turn of the loop.
client::Future<Done> RenameAside(engine::Link& link, TaskTable& tasks, engine::Container holder) {
  if (Task* const task = TaskOfContainer(tasks, holder)) task->renaming = true;
  const std::string aside = NameAside(holder.name, holder);
  KEELSON_AWAIT_RESULT(renamed, link.Run(engine::RenameContainer(holder.id, aside)));
  if (Task* const task = TaskOfContainer(tasks, holder)) task->renaming = false;
  // The refresh also begins a removal that has waited.
  KEELSON_AWAIT_OK(tasks.Refresh(holder.id));
  if (!renamed.ok() && !absl::IsNotFound(renamed.status())) co_return renamed.status();
  co_return Done();
}

}  // namespace

client::Future<NameClaim> ClaimContainerName(client::EventLoop loop, engine::Link& link,
                                             TaskTable& tasks,
                                             const model::Allocation& allocation) {
  const std::string name = ContainerNameOf(allocation);
  KEELSON_AWAIT_VALUE(holder, FindNameHolder(loop, link, tasks, name));
  if (!holder) co_return NameClaim::kFree;
  const std::string owner = holder->Label(engine::kAllocationLabel);
  if (owner == allocation.id.str()) {
    KEELSON_AWAIT_OK(tasks.Refresh(holder->id));
    co_return NameClaim::kOwn;
  }
  if (owner.empty()) {
    co_return absl::FailedPreconditionError(
        absl::StrCat("the host has a container named ", name,
                     " that Keelson does not manage: remove or rename it there"));
  }
  KEELSON_AWAIT_OK(RenameAside(link, tasks, *holder));
  co_return NameClaim::kFree;
}

bool ShouldRestoreName(const Task& task, const TaskTable& tasks) {
  const std::optional<engine::Container>& container = task.observed.container;
  if (!task.desired || !container || task.name_not_restored) return false;
  if (container->run == engine::Container::Run::kRemoving) return false;
  const std::string name = ContainerNameOf(*task.desired);
  if (container->name != NameAside(name, *container)) return false;
  return std::none_of(tasks.tasks().begin(), tasks.tasks().end(), [&](const auto& entry) {
    const Task& other = entry.second;
    if (&other == &task) return false;
    if (other.observed.container && other.observed.container->name == name) return true;
    return other.desired && ContainerNameOf(*other.desired) == name;
  });
}

client::Future<Done> RestoreName(engine::Link& link, TaskTable& tasks, model::AllocationId id) {
  Task& task = tasks.Acting(id);
  KEELSON_CHECK(task.desired && task.observed.container, "only a desired container has a name");
  const std::string container = task.observed.container->id;
  const std::string name = ContainerNameOf(*task.desired);
  KEELSON_AWAIT(link.Run(engine::RenameContainer(container, name)));
  KEELSON_AWAIT(tasks.Refresh(container));
  task.name_not_restored = task.observed.container && task.observed.container->name != name;
  co_return Done();
}

}  // namespace keelson::agent
