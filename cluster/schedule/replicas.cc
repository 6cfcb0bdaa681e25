#include "cluster/schedule/replicas.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/schedule/mutants.h"

namespace keelson::schedule {
namespace {

// How far a current container has come. The best one of a slot stays.
enum class Progress { kFailed, kUnreported, kStarting, kDone };

Progress ProgressOf(const AppTask& task) {
  if (task.status == nullptr) return Progress::kUnreported;
  if (task.ready() || task.complete()) return Progress::kDone;
  return task.status->phase == model::Phase::kFailed ? Progress::kFailed : Progress::kStarting;
}

// Why a slot whose tasks are all unfit needs a new one.
Cause CauseOfReplacement(const Slot& slot, const Hashes& hashes) {
  if (slot.tasks.empty()) return Cause::kEmptySlot;
  const auto current = std::find_if(slot.tasks.begin(), slot.tasks.end(),
                                    [](const SlotTask& task) { return task.current; });
  if (current == slot.tasks.end()) {
    return hashes.Match(*slot.tasks.back().allocation) ? Cause::kTaskFailed : Cause::kSpecChanged;
  }
  if (!current->stays) return current->live ? Cause::kHostDrained : Cause::kHostLost;
  return current->refused() ? Cause::kHostRefused : Cause::kMoved;
}

// Reconciles the slots of one service.
class ServiceReplicas {
 public:
  ServiceReplicas(const ReplicasInput& input, const ServiceSlots& service, Placer& placer,
                  ReplicasResult* result)
      : input_(input),
        service_(service),
        avoid_(input.rollout.HostsThatRefused(service.service().name)),
        gate_(service, input.desired, input.rollout.status()),
        placer_(placer),
        result_(*result) {}

  void Reconcile(size_t index) {
    const Slot& slot = service_.slots[index];
    // A container that is to stop does so on whichever host it is.
    const std::optional<std::string> required =
        service_.stopped ? std::nullopt
                         : placer_.RequiredHost(input_.table, service_, index, input_.desired);
    // A refused container of an earlier release was never created.
    RemoveIf(slot, Cause::kHostRefused,
             [](const SlotTask& task) { return !task.current && task.refused(); });
    const SlotTask* const best = BestOf(slot, required);
    if (best == nullptr || AnotherHostMayAccept(slot, *best, required)) {
      return Replace(slot, required);
    }
    Keep(slot, *best);
    // The successor of an exclusive container starts only when it is alone.
    const bool settled = ProgressOf(*best) == Progress::kDone || service_.stopped ||
                         service_.service().spec->exclusive;
    if (!settled || kMutantSecondOfSlotStays) return;
    RemoveIf(slot, Cause::kReplaced, [best](const SlotTask& task) { return &task != best; });
  }

 private:
  const SlotTask* BestOf(const Slot& slot, const std::optional<std::string>& required) {
    const SlotTask* best = nullptr;
    for (const SlotTask& task : slot.tasks) {
      // A completed container does not run again on another host.
      if (!task.current || (!task.stays && !task.complete())) continue;
      if (required && required != task.id->host) continue;
      if (best == nullptr || IsBetter(task, *best)) best = &task;
    }
    return best;
  }

  // Two containers are equally good after a lost host has returned. Clients keep the older one if
  // its successor is less than a minute old, and have switched to the successor after that.
  bool IsBetter(const SlotTask& one, const SlotTask& other) {
    constexpr model::Millis kSwitchover = 60000;
    if (one.held != other.held) return one.held;
    const auto awaited = [](const SlotTask& task) { return task.stays && !task.live; };
    if (awaited(one) != awaited(other)) return awaited(other);
    if (ProgressOf(one) != ProgressOf(other)) return ProgressOf(one) > ProgressOf(other);
    const bool younger = one.id->allocation.revision() > other.id->allocation.revision();
    const model::Millis switchover = (younger ? one : other).allocation->since + kSwitchover;
    if (input_.now < switchover) result_.decision.RunAgainAt(switchover);
    return younger == (input_.now >= switchover);
  }

  bool AnotherHostMayAccept(const Slot& slot, const SlotTask& best,
                            const std::optional<std::string>& required) {
    if (!best.refused() || service_.service().global) return false;
    const auto host = placer_.Choose(service_.service(), slot, avoid_, required).host;
    return !host || !avoid_.contains(*host);
  }

  void Keep(const Slot& slot, const SlotTask& task) {
    KEELSON_CHECK(task.current, "only a current container is kept");
    if (task.refused() && task.status->failing()) {
      result_.failures.try_emplace(service_.service().name, FailureOf(task));
    }
    Update(*task.allocation);
    if (task.stays && !task.live) Wait(slot, "its host is lost, and may return soon");
    if (task.held && !service_.hashes.Match(*task.allocation)) {
      Wait(slot, absl::StrCat("runs a release that the store has lost, on ", task.id->host,
                              "; run `kvctl up` to set the desired state"));
    }
  }

  // Changes the allocation of a container that stays: its stop, its start, or a key of the spec
  // that does not make the container.
  void Update(const model::Allocation& stored) {
    const bool outdated = !stored.adopted && service_.hashes.Match(stored) &&
                          stored.document_hash != service_.hashes.document;
    if (!outdated && stored.stopped == service_.stopped) return;
    model::Allocation allocation = stored;
    Cause cause = service_.stopped ? Cause::kStopRequested : Cause::kStartRequested;
    allocation.stopped = service_.stopped;
    if (outdated) {
      cause = Cause::kRecordOutdated;
      allocation.release = input_.release;
      allocation.document_hash = service_.hashes.document;
      allocation.spec = service_.service().spec;
      allocation.networks = service_.plan->networks;
      allocation.volumes = service_.plan->volumes;
      allocation.origin = {};
    }
    result_.decision.actions.push_back({PutAllocation{std::move(allocation)}, cause});
  }

  std::optional<std::string> ReasonToWait(const Slot& slot) const {
    if (placer_.no_shared_host()) return placer_.no_shared_host();
    if (auto unmet = UnmetDependency(service_.service(), input_.table, result_.failures)) {
      return unmet;
    }
    return gate_.Objection(slot);
  }

  void Replace(const Slot& slot, const std::optional<std::string>& required) {
    const Service& service = service_.service();
    if (service_.stopped) {
      // Containers of an earlier release would never be started again.
      return RemoveIf(slot, Cause::kSpecChanged,
                      [](const SlotTask& task) { return !task.current; });
    }
    if (const auto reason = ReasonToWait(slot)) return Wait(slot, *reason);
    // A failed container would only take capacity from its successor.
    RemoveIf(slot, Cause::kTaskFailed,
             [](const SlotTask& task) { return !task.current && task.failed(); });
    const Placement::Choice choice = placer_.Choose(service, slot, avoid_, required);
    if (!choice.host) {
      const auto host = placer_.Preempt(service, slot, required, &result_.decision);
      return Wait(slot, host ? absl::StrCat("preempting less important containers on ", *host)
                             : choice.reason);
    }
    gate_.Admit(slot);
    const Cause cause = CauseOfReplacement(slot, service_.hashes);
    if (service.stop_first && !IsVacant(slot)) {
      RemoveIf(slot, cause, [](const SlotTask&) { return true; });
      return Wait(slot, "waiting for the old container to stop");
    }
    RemoveIf(slot, Cause::kHostRefused,
             [](const SlotTask& task) { return task.current && task.refused(); });
    result_.decision.actions.push_back(
        {placer_.Place(*service_.plan, service_.hashes, slot, choice), cause});
    Wait(slot, absl::StrCat("starting on ", *choice.host));
  }

  // Whether no live host has a container of the slot, including one that is still stopping.
  bool IsVacant(const Slot& slot) const {
    const model::SlotId id{{input_.app, service_.service().name}, slot.number};
    const auto tasks = input_.cluster.TasksOf(input_.app);
    return std::none_of(tasks.begin(), tasks.end(), [&](const auto* entry) {
      const std::string& host = entry->first.host;
      return *entry->second.slot() == id && input_.cluster.IsLive(host) &&
             (!slot.host || slot.host == host);
    });
  }

  template <typename Predicate>
  void RemoveIf(const Slot& slot, Cause cause, Predicate predicate) {
    for (const SlotTask& task : slot.tasks) {
      if (predicate(task)) Remove(task, cause, &result_.decision);
    }
  }

  void Wait(const Slot& slot, const std::string& reason) {
    result_.waiting.push_back({service_.service().name, slot.number, reason});
  }

  const ReplicasInput& input_;
  const ServiceSlots& service_;
  const std::set<std::string>& avoid_;
  UpdateGate gate_;
  Placer& placer_;
  ReplicasResult& result_;
};

}  // namespace

ReplicasResult ReconcileReplicas(const ReplicasInput& input, Placer& placer) {
  ReplicasResult result;
  for (const AppTask* task : input.table.surplus) {
    Remove(*task, Cause::kScaledDown, &result.decision);
  }
  for (const AppTask* task : input.table.unlisted) {
    Remove(*task, Cause::kServiceRemoved, &result.decision);
  }
  for (const auto& [name, service] : input.table.services) {
    if (service.failure) result.failures[name] = *service.failure;
  }
  for (const auto& [name, service] : input.table.services) {
    ServiceReplicas replicas(input, service, placer, &result);
    for (size_t index = 0; index < service.slots.size(); ++index) replicas.Reconcile(index);
  }
  return result;
}

}  // namespace keelson::schedule
