#include "cluster/agent/volumes/former_writer.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "cluster/agent/mutants.h"
#include "cluster/drivers/engine/container_api.h"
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

}  // namespace

client::Future<Done> WaitForFormerWriters(client::EventLoop loop, TaskTable& tasks,
                                          const model::Allocation& allocation,
                                          const engine::Container& container) {
  constexpr absl::Duration kPollInterval = absl::Milliseconds(50);
  Task& task = tasks.Acting(allocation.id);
  while (task.desired && !task.desired->stopped) {
    const std::optional<std::string> writer = FormerWriterOf(allocation, container, tasks);
    if (!writer) {
      task.starting = true;
      co_return Done();
    }
    tasks.SetActivity(allocation.id, absl::StrCat("waiting for ", *writer,
                                                  " to stop, which writes to the same data"));
    KEELSON_AWAIT(loop.Sleep(kPollInterval));
  }
  co_return absl::CancelledError("the container is no longer to run");
}

client::Future<Done> CheckNoComposeContainer(engine::Link& link, model::ServiceId service) {
  const std::string project = absl::StrCat(engine::kProjectLabel, "=", service.app.str());
  KEELSON_AWAIT_VALUE(containers, link.Run(engine::ListContainers(project)));
  for (engine::ContainerSummary& container : containers) {
    engine::Labels& labels = container.labels;
    // An image that Compose has built passes on the labels of its service, but has no number.
    if (labels.contains(engine::kAllocationLabel) || !labels.contains(engine::kNumberLabel) ||
        labels[engine::kServiceLabel] != service.name)
      continue;
    co_return absl::FailedPreconditionError(
        absl::StrCat("Docker Compose runs this service on the host, as ", container.name,
                     "; `kvctl up --take-over` replaces that container"));
  }
  co_return Done();
}

}  // namespace keelson::agent
