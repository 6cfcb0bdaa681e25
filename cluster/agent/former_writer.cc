#include "cluster/agent/former_writer.h"

#include "cluster/agent/mutants.h"
#include "cluster/model/volume.h"

namespace keelson::agent {
namespace {

bool WriteToSameData(const engine::Container& one, const engine::Container& other) {
  for (const std::string& a : one.written) {
    for (const std::string& b : other.written) {
      if (!model::IsSystemPath(a) && !model::IsSystemPath(b) && model::PathsOverlap(a, b))
        return true;
    }
  }
  return false;
}

// An allocation without a container hash may come from an earlier scheduler, which waits for the
// new container before it removes the old one.
bool MayShareItsSlot(const model::Allocation& allocation) {
  const model::ServiceSpec& spec = *allocation.spec;
  return !allocation.container_hash || spec.ephemeral ||
         spec.deploy.update_config.order == model::UpdateSpec::Order::kStartFirst;
}

}  // namespace

std::optional<std::string> FormerWriterOf(const model::Allocation& allocation,
                                          const engine::Container& container,
                                          const TaskTable& tasks) {
  if (kMutantRemovedWriterIgnored) return std::nullopt;
  for (const auto& [id, task] : tasks.tasks()) {
    const std::optional<engine::Container>& other = task.observed.container;
    if (!other || id == allocation.id || (!other->is_active() && !task.starting)) continue;
    const auto slot = model::SlotId::Parse(other->Label(engine::kSlotLabel));
    if (slot && slot->service == allocation.slot.service && *slot != allocation.slot) continue;
    if (task.desired && (slot != allocation.slot || MayShareItsSlot(allocation))) continue;
    if (WriteToSameData(container, *other)) return other->name;
  }
  return std::nullopt;
}

}  // namespace keelson::agent
