#include "cluster/schedule/in_place.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "cluster/schedule/update_policy.h"

namespace keelson::schedule {

bool HasCapacityWithout(const UsageIndex& usage, const AppTask& old, const Service& service) {
  const size_t host = usage.NumberOf(old.id->host);
  if (host == UsageIndex::kNoHost) return false;
  const HostUse& use = usage.table().use(host);
  const Load load = LoadOf(*old.allocation->spec);
  const Capacity freed = Capacity::Needed(load.cpus, load.memory);
  const Capacity need = Capacity::Needed(service.cpus, service.memory);
  return use.reserved.cpus - freed.cpus + need.cpus <= use.capacity.cpus &&
         (need.memory == 0 ||
          use.expected.memory - freed.memory + need.memory <= use.capacity.memory);
}

int64_t CountStarting(const ServiceSlots& service) {
  const bool continues = service.failure && ActionOnFailure(service) == FailureAction::kContinue;
  const auto is_starting = [continues](const SlotTask& task) {
    return task.current && task.stays && !task.ready() && !task.complete() &&
           !(continues && task.failed());
  };
  return absl::c_count_if(
      service.slots, [&](const Slot& slot) { return absl::c_any_of(slot.tasks, is_starting); });
}

model::Millis EndOfOverlaps(const model::ClusterView& cluster) {
  constexpr model::Millis kLongestOverlap = 5 * 60 * 1000;
  model::Millis end = 0;
  std::map<std::pair<model::SlotId, std::string>, model::Millis> starts;
  for (const auto& [id, task] : cluster.tasks()) {
    if (!task.allocation || task.allocation->is_job() || !cluster.IsLive(id.host)) continue;
    const model::Allocation& one = *task.allocation;
    const auto [other, is_first] =
        starts.try_emplace({one.slot, one.slot.is_global() ? id.host : ""}, one.since);
    if (!is_first) end = std::max(end, std::max(other->second, one.since) + kLongestOverlap);
  }
  return end;
}

}  // namespace keelson::schedule
