#include "cluster/agent/tasks/owner_containers.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace keelson::agent {
namespace {

// During an update a service may have two containers here, and the older one is about to go.
std::optional<std::string> NewestContainerOf(const model::ServiceId& service,
                                             const TaskTable& tasks) {
  const Task* newest = nullptr;
  for (const auto& [id, task] : tasks.tasks()) {
    if (!task.desired || !task.observed.container || task.desired->slot.service != service)
      continue;
    if (newest == nullptr || id.revision() > newest->desired->id.revision()) newest = &task;
  }
  return newest != nullptr ? std::optional(newest->observed.container->id) : std::nullopt;
}

}  // namespace

std::string NamespaceOwnerOf(const model::Allocation& allocation, const TaskTable& tasks) {
  const model::ServiceSpec& spec = *allocation.spec;
  for (const auto* const mode : {&spec.network_mode, &spec.security.pid, &spec.security.ipc}) {
    if (mode->kind != model::NamespaceMode::Kind::kService) continue;
    if (auto owner = NewestContainerOf({allocation.app(), mode->name}, tasks)) return *owner;
  }
  return "";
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
    const auto container = NewestContainerOf({allocation.app(), service}, tasks);
    if (!container) {
      return absl::NotFoundError(
          absl::StrCat("volumes_from: ", service, " has no container on this host"));
    }
    sources.push_back(*container + entry.substr(service.size()));
  }
  return sources;
}

}  // namespace keelson::agent
