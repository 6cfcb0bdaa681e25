#include "cluster/schedule/misplaced.h"

#include <map>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/eligible.h"
#include "cluster/schedule/update_policy.h"

namespace keelson::schedule {
namespace {

bool DifferInPlacement(const model::ServiceSpec& one, const model::ServiceSpec& other) {
  const model::PlacementSpec& a = one.deploy.placement;
  const model::PlacementSpec& b = other.deploy.placement;
  return a.constraints != b.constraints || a.max_replicas_per_node != b.max_replicas_per_node;
}

}  // namespace

bool BreaksConstraints(const model::ClusterView& cluster, const std::string& host,
                       const Service& service) {
  const auto found = cluster.hosts().find(host);
  if (found == cluster.hosts().end() || !found->second.info || !found->second.info->engine)
    return false;
  return !MeetsAll(host, found->second, service.constraints);
}

bool HasNewPlacement(const AppTask& task, const Service& service, const model::AppView& view,
                     const model::RolloutStatus& rollout) {
  // A completed container would run a second time.
  if (!IsUnderWay(rollout) || task.held || task.complete()) return false;
  // A release that was never ready may have moved the container away.
  const int64_t placed_by = task.allocation->release;
  if ((placed_by > rollout.good.value_or(0) || placed_by == rollout.release) &&
      DifferInPlacement(*task.allocation->spec, *service.spec))
    return true;
  const auto good = view.releases.find(rollout.good.value_or(0));
  if (good == view.releases.end()) return false;
  const auto& services = good->second.application.services;
  const auto before = services.find(service.name);
  return before != services.end() && DifferInPlacement(*before->second, *service.spec);
}

void MarkCrowded(const model::AppView& view, const model::RolloutStatus& rollout,
                 ServiceSlots& service) {
  const int64_t limit = service.service().max_per_host;
  if (limit <= 0) return;
  std::map<std::string, int64_t> counts;
  for (Slot& slot : service.slots) {
    for (SlotTask& task : slot.tasks) {
      if (!task.current || !task.stays || ++counts[task.id->host] <= limit) continue;
      task.misplaced = HasNewPlacement(task, service.service(), view, rollout);
      task.current = !task.misplaced;
    }
  }
}

bool HasMisplacedTask(const ServiceSlots& service) {
  return absl::c_any_of(service.slots, [](const Slot& slot) {
    return absl::c_any_of(slot.tasks, [](const SlotTask& task) { return task.misplaced; });
  });
}

std::optional<std::string> DataAgainstMove(const model::ClusterView& cluster, const Slot& slot,
                                           bool whole_app) {
  const auto task =
      absl::c_find_if(slot.tasks, [](const SlotTask& one) { return one.misplaced && one.live; });
  if (task == slot.tasks.end()) return std::nullopt;
  std::set<std::string> volumes;
  for (const auto* const entry : cluster.TasksOf(task->allocation->app())) {
    const std::optional<model::Allocation>& allocation = entry->second.allocation;
    if (!allocation || (!whole_app && entry->first != *task->id)) continue;
    for (const model::DataMount& mount : model::AllDataOf(cluster, *allocation)) {
      if (!mount.ephemeral) volumes.insert(mount.name);
    }
  }
  if (volumes.empty()) return std::nullopt;
  return absl::StrCat("`deploy.placement` now excludes ", task->id->host, ", but the data (",
                      absl::StrJoin(volumes, ", "), ") is there; run `kvctl volume move ",
                      *volumes.begin(), " HOST`, or deploy the former placement again");
}

}  // namespace keelson::schedule
