#include "cluster/schedule/writers.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"

namespace keelson::schedule {
namespace {

using model::MountSpec;

// A host that is only cut off from the store may still reach the storage.
std::optional<std::string> LostWriter(const ServiceSlots& service, const Slot& slot) {
  const model::ServiceSpec& spec = *service.service().spec;
  if (spec.exclusive || service.slots.size() != 1) return std::nullopt;
  const auto lost = absl::c_find_if(slot.tasks, [](const SlotTask& task) { return !task.live; });
  if (lost == slot.tasks.end()) return std::nullopt;
  for (const MountSpec& mount : spec.mounts) {
    const auto volume = service.plan->volumes.find(mount.source);
    if (mount.read_only || volume == service.plan->volumes.end() ||
        !IsSharedStorage(volume->second))
      continue;
    return absl::StrCat(lost->id->host, " is lost, but may still write to ", mount.source,
                        "; a service with `x-exclusive: true` would fail over");
  }
  return std::nullopt;
}

}  // namespace

const AppTask* RemovedWriter(const SlotTable& table, const ServiceSlots& service) {
  if (!service.stop_first) return nullptr;
  const auto found = absl::c_find_if(table.unlisted, [&service](const AppTask* task) {
    return task->live && WriteToSameData(*task->allocation->spec, *service.service().spec);
  });
  return found != table.unlisted.end() ? *found : nullptr;
}

std::optional<std::string> OtherWriter(const SlotTable& table, const ServiceSlots& service,
                                       const Slot& slot) {
  const AppTask* const removed = RemovedWriter(table, service);
  if (removed == nullptr) return LostWriter(service, slot);
  return absl::StrCat("waiting for the removed service ", removed->allocation->service(),
                      " to stop on ", removed->id->host);
}

}  // namespace keelson::schedule
