#include "cluster/schedule/one_offs.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/rollout.h"
#include "cluster/schedule/update_policy.h"
#include "cluster/schedule/volumes.h"

namespace keelson::schedule {
namespace {

// Whether another service waits for this one to complete.
bool IsAwaitedOneOff(const std::string& name, const SlotTable& table) {
  return absl::c_any_of(table.services, [&](const auto& other) {
    const auto& needs = other.second.service().spec->depends_on;
    const auto found = needs.find(name);
    return found != needs.end() &&
           found->second.condition == model::Dependency::Condition::kCompleted;
  });
}

// A one-off that no service waits for, such as a seed, is recognized only by its keys.
bool MayPrepareDependencies(const ServiceSlots& service, const SlotTable& table) {
  using Mode = model::Restart::Mode;
  const model::ServiceSpec& spec = *service.service().spec;
  if (spec.depends_on.empty()) return false;
  const Mode mode = RestartOf(spec).mode;
  const bool may_end = mode == Mode::kNo || mode == Mode::kOnFailure;
  return (may_end && spec.ports.empty() && !HasHealthcheck(spec)) || RunsToCompletion(spec) ||
         IsAwaitedOneOff(service.service().name, table);
}

// The data of the services that `service` depends on, directly or through others.
std::vector<model::DataMount> DataOfDependencies(const model::AppId& app,
                                                 const ServiceSlots& service,
                                                 const SlotTable& table, const VolumeIndex& index) {
  std::vector<model::DataMount> data;
  for (const ServiceSlots* const other : WithAllDependencies(service, table)) {
    const std::string& name = other->service().name;
    if (name == service.service().name || other->service().global) continue;
    for (const Slot& slot : other->slots) {
      for (model::DataMount& mount : DataOfSlot(*other->plan, {{app, name}, slot.number}, index))
        data.push_back(std::move(mount));
    }
  }
  return data;
}

// Whether a user has removed the volume, so that its next container finds no data.
bool StartsEmptyAfterRemoval(const model::DataMount& mount, const ServicePlan& plan,
                             const model::ClusterView& cluster, const VolumeIndex& index) {
  const std::optional<model::Volume> volume = index.Reported(mount.name);
  if (!volume || !volume->removed || mount.ephemeral) return false;
  // A host keeps the files of a removed path or device, and an image may no longer declare a
  // removed volume.
  const auto named = plan.volumes.find(mount.name);
  const bool loses_files =
      named != plan.volumes.end() && !named->second.driver_opts.contains("device");
  if (!loses_files && cluster.hosts().contains(volume->host)) return false;
  // A user may have moved the data, or restored it, by hand.
  return absl::c_all_of(index.HostsWithCopy(mount.name), [&](const std::string& host) {
    return index.HasUsedCopy(mount.name, host);
  });
}

bool HasLostOwnVolume(const AppTask& task, const ServiceSlots& service,
                      const model::ClusterView& cluster, const VolumeIndex& index) {
  return absl::c_any_of(model::DataOf(*task.allocation), [&](const model::DataMount& mount) {
    return mount.kind == model::DataKind::kNamedVolume &&
           service.plan->volumes.contains(mount.name) &&
           StartsEmptyAfterRemoval(mount, *service.plan, cluster, index) &&
           // The host may report the end of the task before the volume that it has made.
           index.Newest(mount.name).value_or(model::Volume()).removed.has_value();
  });
}

// Whether the service is about to get a container on a removed volume. A stopped one counts only at
// its start, because the user may still undelete or restore the volume.
bool StartsEmpty(const model::AppId& app, const ServiceSlots& service,
                 const model::ClusterView& cluster, const VolumeIndex& index) {
  if (service.stopped || service.service().global) return false;
  return absl::c_any_of(service.slots, [&](const Slot& slot) {
    const model::SlotId id{{app, service.service().name}, slot.number};
    const auto is_empty = [&](const model::DataMount& mount) {
      return StartsEmptyAfterRemoval(mount, *service.plan, cluster, index);
    };
    const auto fills_slot = [&id](const auto* entry) {
      return entry->second.allocation && entry->second.allocation->slot == id;
    };
    return absl::c_any_of(DataOfSlot(*service.plan, id, index), is_empty) &&
           absl::c_none_of(cluster.TasksOf(app), fills_slot);
  });
}

bool HasStartingContainer(const ServiceSlots& service) {
  const auto starts = [](const SlotTask& task) {
    return task.current && task.live && !task.engine_down && !task.allocation->stopped &&
           !task.failed() && !task.complete() && !task.ready();
  };
  return absl::c_any_of(service.slots,
                        [&](const Slot& slot) { return absl::c_any_of(slot.tasks, starts); });
}

// Returns a direct or indirect dependency of which not even one replica is in the required state.
// It counts while it starts. If the service runs again, a required one also counts before that.
std::optional<std::string> AbsentDependency(const ServiceSlots& service, const SlotTable& table,
                                            bool runs_again, bool is_awaited) {
  using Until = model::Dependency::Condition;
  for (const ServiceSlots* const dependent : WithAllDependencies(service, table)) {
    for (const auto& [name, dependency] : dependent->service().spec->depends_on) {
      const auto found = table.services.find(name);
      if (found == table.services.end() || &found->second == &service) continue;
      const ServiceSlots& other = found->second;
      const Until until = dependency.condition;
      const size_t serving = until == Until::kHealthy ? other.ready : other.running;
      if (other.stopped || other.Meets(until) || (until != Until::kCompleted && serving > 0))
        continue;
      if (HasStartingContainer(other)) return WaitingFor(name, until);
      const bool is_earlier_step = until == Until::kCompleted && other.failed == 0;
      if (!runs_again || !dependency.required || !(is_awaited || is_earlier_step)) continue;
      // Services that were deployed one by one can form a circle.
      const bool is_circle = until == Until::kCompleted && dependent != &service &&
                             absl::c_linear_search(WithAllDependencies(other, table), &service);
      if (!is_circle) return WaitingFor(name, until);
    }
  }
  return std::nullopt;
}

}  // namespace

void MarkEmptyDependencies(const model::AppId& app, const model::ClusterView& cluster,
                           const VolumeIndex& index, SlotTable* table) {
  if (index.empty()) return;
  std::set<std::string> empty;
  for (const auto& [name, service] : table->services) {
    if (StartsEmpty(app, service, cluster, index)) empty.insert(name);
  }
  if (empty.empty()) return;
  for (auto& [name, service] : table->services) {
    if (!MayPrepareDependencies(service, *table)) continue;
    for (const ServiceSlots* const other : WithAllDependencies(service, *table)) {
      if (other != &service && empty.contains(other->service().name))
        service.empty_dependency = other->service().name;
    }
  }
}

bool LosesResult(const AppTask& task, const ServiceSlots& service, const SlotTable& table,
                 const model::RolloutStatus& rollout, Placement& placement) {
  if (!task.complete() || task.allocation->slot.is_global()) return false;
  const model::ClusterView& cluster = placement.usage().view();
  const bool host_is_removed = !cluster.hosts().contains(task.id->host);
  // A start follows the stop, and no agent is left to repeat the task.
  if (host_is_removed && service.stopped) return true;
  if (service.empty_dependency || HasLostOwnVolume(task, service, cluster, placement.volumes()))
    return true;
  if (!host_is_removed && rollout.new_volumes.empty()) return false;
  const auto starts_empty = [&](const model::DataMount& mount, bool follows_request) {
    const std::optional<model::Volume> volume = placement.volumes().Reported(mount.name);
    if (!volume || volume->removed) return host_is_removed;
    const auto request = rollout.new_volumes.find(mount.name);
    return follows_request && request != rollout.new_volumes.end() &&
           request->second == volume->generation &&
           (!cluster.IsLive(volume->host) || model::IsMissing(cluster, mount.name, *volume));
  };
  for (const model::DataMount& mount : model::DataOf(*task.allocation)) {
    // A new anonymous volume of the task concerns no other service.
    if (starts_empty(mount, mount.kind != model::DataKind::kAnonymousVolume)) return true;
  }
  // The task would otherwise repeat for as long as the dependency finds no host.
  const bool is_older = task.allocation->since < std::max(rollout.since, rollout.new_volumes_at);
  return absl::c_any_of(
      DataOfDependencies(task.allocation->app(), service, table, placement.volumes()),
      [&](const model::DataMount& mount) { return starts_empty(mount, is_older); });
}

std::optional<std::string> UnmetDependencyOfOneOff(const ServiceSlots& service, const Slot& slot,
                                                   const SlotTable& table,
                                                   const model::RolloutStatus& rollout) {
  if (!MayPrepareDependencies(service, table)) return std::nullopt;
  const bool is_awaited = IsAwaitedOneOff(service.service().name, table);
  // A service whose container has not completed may be a server, whose replacement is urgent.
  if (!is_awaited &&
      !absl::c_all_of(slot.tasks, [](const SlotTask& task) { return task.complete(); }))
    return std::nullopt;
  // LosesResult would end the result of this run at once.
  if (service.empty_dependency)
    return WaitingFor(*service.empty_dependency, model::Dependency::Condition::kStarted);
  return AbsentDependency(service, table, !IsUnderWay(rollout) || !rollout.new_volumes.empty(),
                          is_awaited);
}

}  // namespace keelson::schedule
