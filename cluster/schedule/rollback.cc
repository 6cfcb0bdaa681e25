#include "cluster/schedule/rollback.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/schedule/update_policy.h"

namespace keelson::schedule {
namespace {

const model::ServiceSpec* SpecIn(const model::Release& release, const std::string& service) {
  const auto found = release.application.services.find(service);
  return found != release.application.services.end() ? &*found->second : nullptr;
}

const model::Release& FallbackOf(const std::string& service, const model::AppView& view,
                                 const model::RolloutStatus& status) {
  const auto entry = status.fallback.find(service);
  const auto own =
      entry != status.fallback.end() ? view.releases.find(entry->second) : view.releases.end();
  if (own != view.releases.end() && SpecIn(own->second, service) != nullptr) return own->second;
  const auto good = view.releases.find(status.good.value_or(0));
  KEELSON_CHECK(good != view.releases.end(), "a rollback has a release to return to");
  return good->second;
}

bool HaveSameImage(const model::ServiceSpec& a, const model::ServiceSpec& b) {
  if (!a.pinned || !b.pinned) return a.image == b.image;
  return a.pinned->substr(a.pinned->find('@') + 1) == b.pinned->substr(b.pinned->find('@') + 1);
}

// Whether a return from `release` to `former` would repeat a one-off, or give the data to another
// image. REQUIRES: `release` has the service.
bool IsRiskyToRestore(const ServiceSlots& service, const model::Release& former,
                      const model::Release& release, const model::RolloutStatus& status) {
  const std::string& name = service.service().name;
  const model::ServiceSpec& spec = *release.application.services.at(name);
  const model::ServiceSpec* const before = SpecIn(former, name);
  if (AsksForRollback(spec)) return false;
  if (status.one_offs.contains(name)) return before != nullptr && *before != spec;
  if (!service.guards_data) return false;
  if (before != nullptr && !HaveSameImage(*before, spec)) return true;
  // The service may have been renamed, or have taken over the data of another one.
  return absl::c_any_of(former.application.services, [&](const auto& other) {
    const model::ServiceSpec* const now = SpecIn(release, other.first);
    const bool shares = (now != nullptr && WriteToSameData(*now, spec)) ||
                        (before != nullptr && WriteToSameData(*other.second, *before));
    return !shares && !status.one_offs.contains(other.first) &&
           WriteToSameData(*other.second, spec) && !HaveSameImage(*other.second, spec);
  });
}

// A container of an overtaken release goes on while its successor waits, as for a dependency.
// Returns the newest release of such containers that meet `predicate` and are risky to replace.
template <typename Predicate>
const model::Release* OvertakenReleaseOf(const ServiceSlots& service, const model::AppView& view,
                                         const model::RolloutStatus& status, Predicate predicate) {
  const std::string& name = service.service().name;
  const model::Release& former = FallbackOf(name, view, status);
  int64_t newest = former.number;
  for (const Slot& slot : service.slots) {
    for (const SlotTask& task : slot.tasks) {
      if (!task.current && predicate(task)) newest = std::max(newest, task.allocation->release);
    }
  }
  const auto found = view.releases.find(newest);
  if (newest == former.number || found == view.releases.end() ||
      SpecIn(found->second, name) == nullptr || AsksForRollback(*service.service().spec))
    return nullptr;
  return IsRiskyToRestore(service, former, found->second, status) ? &found->second : nullptr;
}

// Their containers may be gone already, if an earlier version has begun the rollout.
void NoteAwaitedOneOffs(const model::Release& good, model::RolloutStatus* status) {
  for (const auto& [dependent, spec] : good.application.services) {
    for (const auto& [name, dependency] : spec->depends_on) {
      if (dependency.condition != model::Dependency::Condition::kCompleted) continue;
      const model::ServiceSpec* const awaited = SpecIn(good, name);
      if (awaited != nullptr && !awaited->create_only && ReplicasOf(*awaited) > 0)
        status->one_offs.insert(name);
    }
  }
}

void NoteOneOff(const AppTask& task, const model::Release& good, model::RolloutStatus* status) {
  const model::Allocation& allocation = *task.allocation;
  const model::ServiceSpec* const spec = SpecIn(good, allocation.service());
  if (spec == nullptr || spec->create_only || allocation.release > good.number) return;
  // A stopped container no longer reports that it had completed.
  const bool was_stopped = allocation.stopped && RunsToCompletion(*spec);
  if (task.complete() || was_stopped) status->one_offs.insert(allocation.service());
}

template <typename Predicate>
bool HasTaskThat(const ServiceSlots& service, Predicate predicate) {
  return absl::c_any_of(service.slots,
                        [&](const Slot& slot) { return absl::c_any_of(slot.tasks, predicate); });
}

bool PublishSamePort(const model::ServiceSpec& a, const model::ServiceSpec& b) {
  for (const model::PortSpec& one : a.ports) {
    for (const model::PortSpec& other : b.ports) {
      const auto first = ClusterPortOf(one), second = ClusterPortOf(other);
      if (first && second && first->id == second->id && first->Overlaps(*second)) return true;
    }
  }
  return false;
}

// One run of PlanRollback.
class RollbackPlanner {
 public:
  RollbackPlanner(const model::AppView& view, const model::Release& active, const SlotTable& table,
                  const model::RolloutStatus& status,
                  const std::map<std::string, std::string>& failures)
      : view_(view),
        active_(active),
        good_(view.releases.at(status.good.value_or(0))),
        table_(table),
        status_(status),
        failures_(failures),
        mixture_(good_.application) {}

  RollbackPlan Run() && {
    if (&active_ == &good_) plan_.kept = status_.kept;
    for (const auto& [name, service] : table_.services) KeepIfStarting(name, service);
    for (const auto& [name, number] : status_.fallback) {
      if (!plan_.fallback.contains(name)) TakeFallback(name);
    }
    LeaveOutOneOffs();
    if (mixture_ == good_.application) return std::move(plan_);

    DropAbsentDependencies();
    if (const auto obstacle = &active_ != &good_ ? Obstacle() : std::nullopt) {
      plan_.notes.push_back("nothing is rolled back, because " + *obstacle);
      plan_.possible = false;
    }
    plan_.mixture = std::move(mixture_);
    return std::move(plan_);
  }

 private:
  // The container may already work on the data, even if its host has not reported it yet.
  void KeepIfStarting(const std::string& name, const ServiceSlots& service) {
    const model::Release& former = FallbackOf(name, view_, status_);
    if (failures_.contains(name)) return;
    const model::Release* release = nullptr;
    if (HasTaskThat(service, [](const SlotTask& task) { return task.current; })) {
      if (IsRiskyToRestore(service, former, active_, status_)) release = &active_;
    } else if (&active_ != &good_) {
      release = OvertakenReleaseOf(service, view_, status_, [](const SlotTask& task) {
        return !task.failed() || IsOverdue(task);
      });
    }
    if (release == nullptr) return;
    plan_.fallback[name] = former.number;
    if (&active_ != &good_) Keep(name, *release, "it may be migrating data");
  }

  void TakeFallback(const std::string& name) {
    const model::Release& release = FallbackOf(name, view_, status_);
    if (&release == &good_) return;
    if (&active_ != &good_) {
      return Keep(name, release,
                  status_.one_offs.contains(name) ? "it has completed"
                                                  : "its new image may have converted its data");
    }
    Take(name, release);
    plan_.kept.erase(name);
    plan_.notes.push_back(
        absl::StrCat(name, " has failed since, and returns to release ", release.number));
  }

  void Keep(const std::string& name, const model::Release& release, const std::string& reason) {
    Take(name, release);
    plan_.kept[name] = release.number;
    plan_.notes.push_back(
        absl::StrCat(name, " stays on release ", release.number, ", because ", reason));
    for (const auto& [other, dependency] : SpecIn(release, name)->depends_on) {
      const bool is_new = !mixture_.services.contains(other) && SpecIn(release, other) != nullptr;
      if (is_new && !failures_.contains(other)) Keep(other, release, name + " depends on it");
    }
  }

  void Take(const std::string& name, const model::Release& release) {
    const model::ApplicationSpec& source = release.application;
    const auto& spec = mixture_.services[name] = source.services.at(name);
    for (const auto& [key, network] : NetworksOf(*spec, source)) mixture_.networks[key] = network;
    for (const auto& [key, volume] : VolumesOf(*spec, source)) mixture_.volumes[key] = volume;
  }

  // A one-off whose container is gone or outdated would get a new one.
  void LeaveOutOneOffs() {
    if (status_.one_offs.empty()) return;
    const ReleasePlan target = MakePlan({.application = mixture_});
    for (const std::string& name : status_.one_offs) {
      const auto plan = target.services.find(name);
      if (plan == target.services.end() || !WouldRunAgain(plan->second)) continue;
      const auto needs_container = [&name](const auto& other) {
        return absl::c_linear_search(other.second.service.beside, name);
      };
      if (absl::c_any_of(target.services, needs_container)) continue;
      mixture_.services.erase(name);
      plan_.kept.erase(name);
      plan_.fallback.erase(name);
      plan_.notes.push_back(name + " is left out, so that its earlier version does not run again");
    }
  }

  bool WouldRunAgain(const ServicePlan& plan) const {
    const auto service = table_.services.find(plan.service.name);
    if (service == table_.services.end()) return !AsksForRollback(*plan.service.spec);
    if (AsksForRollback(*service->second.service().spec)) return false;
    const Hashes hashes = HashesOf(plan, view_.desired.value());
    return !HasTaskThat(service->second, [&hashes](const SlotTask& task) {
      return hashes.Match(*task.allocation) && !task.failed();
    });
  }

  void DropAbsentDependencies() {
    const auto is_absent = [this](const auto& one) {
      return !mixture_.services.contains(one.first);
    };
    for (auto& [name, service] : mixture_.services) {
      if (absl::c_none_of(service->depends_on, is_absent)) continue;
      model::ServiceSpec changed = *service;
      std::erase_if(changed.depends_on, is_absent);
      service = std::move(changed);
    }
  }

  std::optional<std::string> Obstacle() const {
    if (mixture_.services == active_.application.services) return "no other service has changed";
    for (const auto& [name, number] : plan_.kept) {
      if (!FitsAmongRestored(name))
        return absl::StrCat(name, " has another network or port in release ", good_.number);
      if (const auto other = SecondWriterBeside(name, view_.releases.at(number)))
        return absl::StrCat(name, " and ", *other, " would write to the same data");
    }
    return std::nullopt;
  }

  // Two services may write to the same data only if a user has deployed them that way.
  std::optional<std::string> SecondWriterBeside(const std::string& name,
                                                const model::Release& origin) const {
    for (const auto& service : mixture_.services) {
      const std::string& other = service.first;
      if (other == name || !WriteToSameData(*mixture_.services.at(name), *service.second)) continue;
      const auto has_both = [&](const model::Release& release) {
        const model::ServiceSpec* const a = SpecIn(release, name);
        const model::ServiceSpec* const b = SpecIn(release, other);
        return a != nullptr && b != nullptr && WriteToSameData(*a, *b);
      };
      if (!has_both(origin) && !has_both(active_) && !has_both(good_)) return other;
    }
    return std::nullopt;
  }

  bool FitsAmongRestored(const std::string& name) const {
    const model::ServiceSpec& spec = *mixture_.services.at(name);
    const model::ServiceSpec* const before = SpecIn(good_, name);
    const auto is_joined = [&spec](const auto& one) { return spec.networks.contains(one.first); };
    if (before != nullptr && !absl::c_all_of(before->networks, is_joined)) return false;
    for (const std::string& owner : NamespaceOwnersOf(spec)) {
      if (!mixture_.services.contains(owner)) return false;
    }
    return absl::c_none_of(mixture_.services, [&](const auto& other) {
      return !plan_.kept.contains(other.first) && PublishSamePort(spec, *other.second);
    });
  }

  const model::AppView& view_;
  const model::Release& active_;  // The same as `good_` if a kept service has failed.
  const model::Release& good_;
  const SlotTable& table_;
  const model::RolloutStatus& status_;
  const std::map<std::string, std::string>& failures_;
  model::ApplicationSpec mixture_;
  RollbackPlan plan_;
};

}  // namespace

void NoteFallbacks(const model::AppView& view, const model::Release& active, const SlotTable& table,
                   model::RolloutStatus* status) {
  const model::Release& good = view.releases.at(status->good.value_or(0));
  if (&active != &good) {
    NoteAwaitedOneOffs(good, status);
    for (const AppTask* const task : table.unlisted) NoteOneOff(*task, good, status);
    for (const AppTask* const task : table.surplus) NoteOneOff(*task, good, status);
    for (const auto& [name, service] : table.services) {
      for (const Slot& slot : service.slots) {
        for (const SlotTask& task : slot.tasks) NoteOneOff(task, good, status);
      }
    }
  }
  for (const auto& [name, service] : table.services) {
    const bool is_one_off = status->one_offs.contains(name);
    const auto has_succeeded = [is_one_off](const SlotTask& task) {
      return is_one_off ? task.complete()
                        : task.ready() && !RunsToCompletion(*task.allocation->spec);
    };
    const model::Release* const overtaken =
        &active != &good ? OvertakenReleaseOf(service, view, *status, has_succeeded) : nullptr;
    if (overtaken != nullptr) status->fallback[name] = overtaken->number;
    const bool succeeded = (is_one_off ? service.complete : service.ready) > 0;
    if (AsksForRollback(*service.service().spec) || (succeeded && &active == &good)) {
      status->fallback.erase(name);
    } else if (succeeded &&
               IsRiskyToRestore(service, FallbackOf(name, view, *status), active, *status)) {
      status->fallback[name] = active.number;
    }
  }
}

RollbackPlan PlanRollback(const model::AppView& view, const model::Release& active,
                          const SlotTable& table, const model::RolloutStatus& status,
                          const std::map<std::string, std::string>& failures) {
  return RollbackPlanner(view, active, table, status, failures).Run();
}

}  // namespace keelson::schedule
