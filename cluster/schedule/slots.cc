#include "cluster/schedule/slots.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/misplaced.h"
#include "cluster/schedule/mutants.h"
#include "cluster/schedule/neighbours.h"
#include "cluster/schedule/one_offs.h"
#include "cluster/schedule/release_changes.h"
#include "cluster/schedule/update_policy.h"
#include "cluster/schedule/volumes.h"

namespace keelson::schedule {
namespace {

std::vector<Slot> EmptySlots(const model::AppId& app, const Service& service,
                             const model::DesiredState& desired, Placement& placement) {
  std::vector<Slot> slots;
  if (service.global) {
    for (std::string& host : placement.AllThatFit(app, service)) {
      slots.push_back({.host = std::move(host)});
    }
    return slots;
  }
  const auto scale = desired.scale.find(service.name);
  const int64_t replicas = scale != desired.scale.end() ? scale->second : service.replicas;
  for (int64_t number = 1; number <= replicas; ++number) slots.push_back({.number = number});
  return slots;
}

// Null if the task's slot no longer exists.
Slot* SlotOf(const AppTask& task, ServiceSlots& service) {
  std::vector<Slot>& slots = service.slots;
  if (!service.service().global) {
    const auto index = static_cast<size_t>(task.allocation->slot.number) - 1;
    return index < slots.size() ? &slots[index] : nullptr;
  }
  const auto found =
      std::lower_bound(slots.begin(), slots.end(), task.id->host,
                       [](const Slot& slot, const std::string& host) { return *slot.host < host; });
  return found != slots.end() && found->host == task.id->host ? &*found : nullptr;
}

bool IsCurrent(const AppTask& task, const ServiceSlots& service, const model::DesiredState& desired,
               const model::RolloutStatus& rollout) {
  // A container that failed before this rollout began gets a successor.
  const model::Millis started = std::max(task.allocation->since, task.allocation->restarted);
  bool given_up = rollout.step == model::RolloutStatus::Step::kRolling && started < rollout.since &&
                  task.failed();
  // Docker Compose keeps a container that is unhealthy but runs.
  if (given_up && desired.no_rollback_of == desired.release) given_up = !task.status->running;
  if (service.guards_data && IsOverdue(task)) given_up = false;
  const bool same = service.hashes.Match(*task.allocation) || kMutantOldReleaseCounts;
  return task.held || (same && !given_up);
}

// Whether a container of the service has turned out to have a volume that only its image declares.
bool HasImageVolume(const model::AppId& app, const ServiceSlots& service,
                    const VolumeIndex& index) {
  const model::ServiceSpec& spec = *service.service().spec;
  for (const Slot& slot : service.slots) {
    const model::SlotId id{{app, service.service().name}, slot.number};
    for (const std::string& target : index.AnonymousTargetsOf(id)) {
      const std::optional<model::DataMount> mount = model::ImageVolumeOf(id, spec, target);
      if (mount && !index.Reported(mount->name).value_or(model::Volume()).removed) return true;
    }
    if (service.service().global) break;
  }
  return false;
}

bool IsAbandoned(const AppTask& task, const VolumeIndex& index) {
  const model::Allocation& allocation = *task.allocation;
  if (allocation.slot.is_global() || index.empty()) return false;
  const ServicePlan plan{.service = {.spec = allocation.spec}, .volumes = allocation.volumes};
  std::vector<model::DataMount> data = DataOfSlot(plan, allocation.slot, index);
  // The results of a completed container have moved with the data.
  std::erase_if(data, [&](const model::DataMount& mount) {
    return task.complete() && index.Newest(mount.name).value_or(model::Volume()).copied;
  });
  return HasAbandonedCopy(allocation, data, index);
}

void FollowNeighbours(const Service& service, Placement& placement, SlotTask& task) {
  if (service.spec->neighbours.with.empty() || !task.stays || task.held) return;
  placement.CountQuestion();
  task.left_behind =
      HasLostNeighbour(placement.usage(), task.allocation->app(), service, task.id->host);
  task.stays = !task.left_behind;
}

void SetUpdatePolicy(const model::AppId& app, const model::AppView& view,
                     const model::RolloutStatus& rollout, const VolumeIndex& volumes,
                     ServiceSlots& slots) {
  const Service& service = slots.service();
  const model::UpdateSpec& own = service.spec->deploy.update_config;
  const model::UpdateSpec* const rollback = RollbackConfigOf(service, view, rollout);
  slots.update = rollback != nullptr ? *rollback : own;
  slots.stop_first = service.stop_first || (!own.order && HasImageVolume(app, slots, volumes));
  if (rollback == nullptr || !rollback->order) return;
  if (*rollback->order == model::UpdateSpec::Order::kStopFirst) {
    slots.stop_first = true;
  } else if (own.order == model::UpdateSpec::Order::kStopFirst) {
    // The two containers of a slot overlap only if they would do so without any `order`.
    model::ServiceSpec plain = *service.spec;
    plain.deploy.update_config.order.reset();
    slots.stop_first =
        ServiceOf(service.name, std::move(plain)).stop_first || HasImageVolume(app, slots, volumes);
  }
}

void SetRollbackPolicy(const model::AppId& app, const model::AppView& view,
                       const model::RolloutStatus& rollout, const VolumeIndex& volumes,
                       ServiceSlots& slots) {
  if (!IsUnderWay(rollout) && rollout.fallback.empty()) return;
  const std::string& name = slots.service().name;
  const model::ServiceSpec& spec = *slots.service().spec;
  slots.unchanged = IsUnchangedByRollout(name, view, rollout);
  slots.guards_data =
      !AsksForRollback(spec) && (WritesLastingData(spec, slots.plan->volumes) ||
                                 (!spec.ephemeral && HasImageVolume(app, slots, volumes)));
  const bool would_roll_back = IsRollback(rollout)
                                   ? rollout.fallback.contains(name)
                                   : CanRollBack(view, rollout) && !slots.update.failure_action;
  slots.awaits_overdue = slots.guards_data && !slots.unchanged && would_roll_back;
}

void Count(const Slot& slot, const model::RolloutStatus& rollout, ServiceSlots& service) {
  bool running = false;
  bool ready = false;
  bool complete = false;
  bool failed = false;
  for (const SlotTask& task : slot.tasks) {
    if (!task.current) continue;
    complete |= task.complete();
    if (!task.live || task.status == nullptr) continue;
    running |= task.status->phase == model::Phase::kRunning;
    ready |= task.ready();
    if (!HasFailed(task, service, rollout)) continue;
    failed = true;
    if (!service.failure) service.failure = FailureOf(task);
  }
  service.complete += complete ? 1 : 0;
  service.running += running && !complete ? 1 : 0;
  service.failed += failed ? 1 : 0;
  service.ready += ready && !complete && !failed && !RunsToCompletion(*service.service().spec);
}

}  // namespace

Hashes HashesOf(const ServicePlan& plan, const model::DesiredState& desired) {
  const auto renewed = desired.renewed.find(plan.service.name);
  const std::string suffix =
      renewed != desired.renewed.end() ? absl::StrCat("~", renewed->second) : "";
  Hashes hashes{.document = absl::StrCat(plan.document_hash, suffix, plan.owners_suffix)};
  if (plan.container_hash) hashes.container = *plan.container_hash + suffix;
  return hashes;
}

bool ServiceSlots::Meets(model::Dependency::Condition condition) const {
  using Until = model::Dependency::Condition;
  size_t met = complete;
  if (condition != Until::kCompleted) met += condition == Until::kHealthy ? ready : running;
  return met >= slots.size();
}

bool Hashes::Match(const model::Allocation& allocation) const {
  if (container && allocation.container_hash) return container == allocation.container_hash;
  return document == allocation.document_hash;
}

std::string FailureOf(const AppTask& task) {
  KEELSON_CHECK(task.failed() || task.status->restarts > 0, "only a failed task has a failure");
  const std::string why =
      task.failed() ? task.status->message : "exited during the period of `update_config.monitor`";
  return absl::StrCat(task.allocation->service(), " on ", task.id->host, ": ",
                      why.empty() ? "failed" : why);
}

SlotTable SortIntoSlots(const model::AppId& app, const model::AppView& view,
                        const ReleasePlan& plan, const model::RolloutStatus& rollout,
                        const std::vector<AppTask>& tasks, Placement& placement) {
  KEELSON_CHECK(view.desired, "only a desired application has slots");
  SlotTable table;
  for (const auto& [name, service] : plan.services) {
    ServiceSlots& slots = table.services[name] = {
        .plan = &service,
        .hashes = HashesOf(service, *view.desired),
        .stopped = view.desired->IsStopped(name),
        .slots = EmptySlots(app, service.service, *view.desired, placement)};
    SetUpdatePolicy(app, view, rollout, placement.volumes(), slots);
    SetRollbackPolicy(app, view, rollout, placement.volumes(), slots);
  }
  MarkEmptyDependencies(app, placement.usage().view(), placement.volumes(), &table);
  for (const AppTask& task : tasks) {
    const auto found = table.services.find(task.allocation->service());
    if (found == table.services.end()) {
      if (!view.jobs.contains(task.allocation->service())) table.unlisted.push_back(&task);
      continue;
    }
    ServiceSlots& service = found->second;
    // The container of a global service waits for its lost host.
    if (service.service().global && !task.live) continue;
    Slot* const slot = SlotOf(task, service);
    // It also waits for the engine of its host, without which it could not be removed anyway.
    if (slot == nullptr && service.service().global && task.engine_down) continue;
    const bool misplaced =
        HasNewPlacement(task, service.service(), view, rollout) &&
        BreaksConstraints(placement.usage().view(), task.id->host, service.service());
    const bool may_leave = rollout.step != model::RolloutStatus::Step::kFailed &&
                           rollout.step != model::RolloutStatus::Step::kPaused;
    if (slot == nullptr ||
        (misplaced && may_leave && service.service().global && slot->tasks.empty())) {
      std::erase_if(service.slots, [&task](const Slot& one) { return one.host == task.id->host; });
      table.surplus.push_back(&task);
      continue;
    }
    const bool abandoned = IsAbandoned(task, placement.volumes()) ||
                           LosesResult(task, service, table, rollout, placement);
    const bool current =
        !abandoned && !misplaced && IsCurrent(task, service, *view.desired, rollout);
    SlotTask& added = slot->tasks.emplace_back(SlotTask{task, current, abandoned, misplaced});
    added.removable |= abandoned;
    FollowNeighbours(service.service(), placement, added);
  }
  for (auto& [name, service] : table.services) {
    MarkCrowded(view, rollout, service);
    for (const Slot& slot : service.slots) Count(slot, rollout, service);
  }
  return table;
}

std::vector<const ServiceSlots*> WithAllDependencies(const ServiceSlots& service,
                                                     const SlotTable& table) {
  std::vector<const ServiceSlots*> all = {&service};
  std::set<std::string> seen = {service.service().name};
  for (size_t next = 0; next < all.size(); ++next) {
    for (const auto& [name, dependency] : all[next]->service().spec->depends_on) {
      const auto found = table.services.find(name);
      if (found != table.services.end() && seen.insert(name).second) all.push_back(&found->second);
    }
  }
  return all;
}

}  // namespace keelson::schedule
