#include "cluster/agent/tasks/owner_containers.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace keelson::agent {
namespace {

// During an update a service may have two containers here, and the older one is about to go.
const Task* NewestTaskOf(const model::ServiceId& service, const TaskTable& tasks) {
  const Task* newest = nullptr;
  for (const auto& [id, task] : tasks.tasks()) {
    if (!task.desired || !task.observed.container || task.desired->slot.service != service)
      continue;
    if (newest == nullptr || id.revision() > newest->desired->id.revision()) newest = &task;
  }
  return newest;
}

// The engine omits trailing zeros, so the texts themselves do not compare.
bool IsEarlierEngineTime(const std::string& one, const std::string& other) {
  absl::Time first, second;
  return absl::ParseTime(absl::RFC3339_full, one, &first, nullptr) &&
         absl::ParseTime(absl::RFC3339_full, other, &second, nullptr) && first < second;
}

// The host's namespace outlasts every container.
bool IsInHostNetwork(const Task& task, const TaskTable& tasks) {
  const Task* const owner = NetworkOwnerOf(task, tasks);
  return owner != nullptr ? IsInHostNetwork(*owner, tasks)
                          : task.observed.container->network_mode == "host";
}

bool OffersNetwork(const Task& owner, const TaskTable& tasks) {
  using Run = engine::Container::Run;
  const Run run = owner.observed.container->run;
  return (run == Run::kRunning || run == Run::kPaused) && !owner.observed.ended_unseen &&
         SharedNetworkOf(owner, tasks) == SharedNetwork::kIntact;
}

SharedNetwork SharedNetworkWithoutOwner(const model::Allocation& allocation,
                                        const TaskTable& tasks) {
  const model::NamespaceMode& mode = allocation.spec->network_mode;
  if (mode.kind != model::NamespaceMode::Kind::kService) return SharedNetwork::kIntact;
  // In an update, the scheduler replaces this container, too, before the successor is stable.
  const Task* const successor = NewestTaskOf({allocation.app(), mode.name}, tasks);
  return successor != nullptr && successor->observed.stable &&
                 successor->observed.container->is_active()
             ? SharedNetwork::kOwnerReplaced
             : SharedNetwork::kOwnerDown;
}

}  // namespace

std::string NamespaceOwnerOf(const model::Allocation& allocation, const TaskTable& tasks) {
  const model::ServiceSpec& spec = *allocation.spec;
  for (const auto* const mode : {&spec.network_mode, &spec.security.pid, &spec.security.ipc}) {
    if (mode->kind != model::NamespaceMode::Kind::kService) continue;
    if (const Task* const owner = NewestTaskOf({allocation.app(), mode->name}, tasks))
      return owner->observed.container->id;
  }
  return "";
}

const Task* NetworkOwnerOf(const Task& task, const TaskTable& tasks) {
  if (!task.observed.container) return nullptr;
  absl::string_view owner = task.observed.container->network_mode;
  if (!absl::ConsumePrefix(&owner, "container:")) return nullptr;
  for (const auto& [id, other] : tasks.tasks()) {
    if (other.observed.container && other.observed.container->id == owner) return &other;
  }
  return nullptr;
}

SharedNetwork SharedNetworkOf(const Task& task, const TaskTable& tasks) {
  if (!task.desired || !task.observed.container) return SharedNetwork::kIntact;
  const Task* const owner = NetworkOwnerOf(task, tasks);
  if (owner == nullptr) return SharedNetworkWithoutOwner(*task.desired, tasks);
  if (IsInHostNetwork(*owner, tasks)) return SharedNetwork::kIntact;
  if (!OffersNetwork(*owner, tasks)) return SharedNetwork::kOwnerDown;
  // Without `joined_start`, a clock that was set back would cause one restart after another.
  const std::string& start = owner->observed.container->started_at;
  return task.joined_start != start &&
                 IsEarlierEngineTime(task.observed.container->started_at, start)
             ? SharedNetwork::kOwnerRestarted
             : SharedNetwork::kIntact;
}

bool ExitedWithoutNetwork(const Task& task, const TaskTable& tasks) {
  const SharedNetwork network = SharedNetworkOf(task, tasks);
  if (network == SharedNetwork::kIntact) return false;
  const Task* owner = NetworkOwnerOf(task, tasks);
  if (owner != nullptr && network != SharedNetwork::kOwnerRestarted) return false;
  if (owner == nullptr)
    owner = NewestTaskOf({task.desired->app(), task.desired->spec->network_mode.name}, tasks);
  return owner != nullptr && owner->observed.container->is_active() &&
         task.observed.container->run == engine::Container::Run::kExited &&
         IsEarlierEngineTime(owner->observed.container->started_at,
                             task.observed.container->finished_at);
}

absl::StatusOr<std::vector<std::string>> VolumesFromOf(const model::Allocation& allocation,
                                                       const TaskTable& tasks) {
  std::vector<std::string> sources;
  for (const std::string& entry : allocation.spec->volumes_from) {
    if (absl::string_view named = entry; absl::ConsumePrefix(&named, "container:")) {
      sources.emplace_back(named);
      continue;
    }
    const std::string service = entry.substr(0, entry.find(':'));
    const Task* const owner = NewestTaskOf({allocation.app(), service}, tasks);
    if (owner == nullptr) {
      return absl::NotFoundError(
          absl::StrCat("volumes_from: ", service, " has no container on this host"));
    }
    sources.push_back(owner->observed.container->id + entry.substr(service.size()));
  }
  return sources;
}

}  // namespace keelson::agent
