#include "cluster/schedule/replicas.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/model/compose_feature.h"
#include "cluster/model/spec_hash.h"
#include "cluster/schedule/best_task.h"
#include "cluster/schedule/canary.h"
#include "cluster/schedule/in_place.h"
#include "cluster/schedule/misplaced.h"
#include "cluster/schedule/mutants.h"
#include "cluster/schedule/one_offs.h"
#include "cluster/schedule/swarm_templates.h"
#include "cluster/schedule/update_policy.h"
#include "cluster/schedule/writers.h"

namespace keelson::schedule {
namespace {

// Why a slot whose tasks are all unfit needs a new one.
Cause CauseOfReplacement(const Slot& slot, const Hashes& hashes) {
  if (slot.tasks.empty()) return Cause::kEmptySlot;
  if (slot.tasks.back().abandoned) return Cause::kVolumeAbandoned;
  if (slot.tasks.back().misplaced) return Cause::kMoved;
  const auto current = std::find_if(slot.tasks.begin(), slot.tasks.end(),
                                    [](const SlotTask& task) { return task.current; });
  if (current == slot.tasks.end()) {
    return hashes.Match(*slot.tasks.back().allocation) ? Cause::kTaskFailed : Cause::kSpecChanged;
  }
  if (current->left_behind) return Cause::kMoved;
  if (current->stranded) return Cause::kHostBroken;
  if (!current->stays) return current->live ? Cause::kHostDrained : Cause::kHostLost;
  return current->refused() ? Cause::kHostRefused : Cause::kMoved;
}

bool IsCreationRequested(const model::DesiredState& desired, const std::string& service) {
  const auto request = desired.created.find(service);
  const auto renewed = desired.renewed.find(service);
  return request != desired.created.end() &&
         request->second == (renewed != desired.renewed.end() ? renewed->second : 0);
}

// The creation of the other containers needs something that only a start provides: the container
// of another service, a lock, the registry's instances, or the `pre_start` steps of replica 1.
bool CanExistUnstarted(const Service& service, int64_t slot) {
  const model::ServiceSpec& spec = *service.spec;
  return service.beside.empty() && !spec.exclusive && spec.templates.empty() &&
         (spec.pre_start.empty() || slot <= 1);
}

// Whether a release with the same container has been ready, as after a rollback or an undo.
bool HasRunPreStart(const ReplicasInput& input, const Service& service) {
  if (service.spec->pre_start.empty()) return false;
  const model::RolloutStatus& status = input.rollout.status();
  const std::map<int64_t, model::Release>& releases = input.cluster.apps().at(input.app).releases;
  const auto hash_in = [&](const model::Release& release) -> std::optional<std::string> {
    const auto found = release.application.services.find(service.name);
    if (found == release.application.services.end()) return std::nullopt;
    return model::ContainerHash(*found->second, release.application);
  };
  const std::optional<std::string> active = hash_in(*input.rollout.active_release());
  return absl::c_any_of(releases, [&](const auto& one) {
    return one.first <= status.good.value_or(0) && !status.never_ready.contains(one.first) &&
           hash_in(one.second) == active;
  });
}

// Reconciles the slots of one service.
class ServiceReplicas {
 public:
  ServiceReplicas(const ReplicasInput& input, const ServiceSlots& service, Placer& placer,
                  ReplicasResult* result)
      : input_(input),
        service_(service),
        avoid_(input.rollout.HostsThatRefused(service.service().name)),
        gate_(service, input.desired, input.rollout.status(), input.now),
        canary_(CanaryHoldOf(input.app, service, input.cluster, input.rollout.status())),
        placer_(placer),
        result_(*result) {
    if (gate_.delayed_until()) result_.decision.RunAgainAt(*gate_.delayed_until());
    const std::string& name = service.service().name;
    if (canary_ && canary_->failed)
      result_.failures.try_emplace(name, name + ": " + canary_->reason);
    for (const Slot& slot : service.slots) {
      const auto stays = [](const SlotTask& task) { return task.current && task.stays; };
      if (absl::c_none_of(slot.tasks, stays)) continue;
      for (const SlotTask& task : slot.tasks) {
        if (!stays(task)) placer_.NoteLeaving(task);
      }
    }
  }

  void Reconcile(size_t index) {
    const Slot& slot = service_.slots[index];
    if (WaitsForMove(slot)) return;
    // A container that is to stop does so on whichever host it is.
    const std::optional<std::string> required =
        service_.stopped ? std::nullopt
                         : placer_.RequiredHost(input_.table, service_, index, input_.desired);
    RemoveIf(slot, Cause::kVolumeAbandoned, [](const SlotTask& task) { return task.abandoned; });
    RemoveIf(slot, Cause::kAdopted,
             [this](const SlotTask& task) { return WouldStartBesideOrphan(task); });
    // A refused container of an earlier release was never created.
    RemoveIf(slot, Cause::kHostRefused,
             [](const SlotTask& task) { return !task.current && task.refused(); });
    // Releases that overtake each other would otherwise pile up their containers.
    if (const SlotTask* const predecessor = PredecessorIn(slot)) {
      RemoveIf(slot, Cause::kReplaced, [predecessor](const SlotTask& task) {
        return !task.current && task.live && &task != predecessor;
      });
    }
    const SlotTask* const best =
        BestTaskOf(service_, slot, required, input_.now, &result_.decision);
    if (best == nullptr || AnotherHostMayAccept(slot, *best, required)) {
      return Replace(slot, required);
    }
    if (WouldStartBesideOrphan(*best)) return;
    Keep(slot, *best);
    RemoveOthers(slot, *best);
  }

 private:
  bool WaitsForMove(const Slot& slot) {
    const auto hold = placer_.HoldOn(*service_.plan, slot);
    if (!hold) return false;
    // A completed container does not run again, unless it must be on the host of the others.
    RemoveIf(slot, Cause::kVolumeMoves, [&](const SlotTask& task) {
      return !task.complete() || placer_.shared_host() || !service_.service().beside.empty();
    });
    if (!service_.stopped) Wait(slot, *hold);
    return true;
  }

  void RemoveOthers(const Slot& slot, const SlotTask& best) {
    if (kMutantSecondOfSlotStays) return;
    // The successor of an exclusive container starts only when it is alone.
    const bool settled =
        best.ready() || best.complete() || service_.stopped || service_.service().spec->exclusive;
    for (const SlotTask& task : slot.tasks) {
      if (&task == &best) continue;
      if (canary_ && &task == PredecessorIn(slot)) {
        Wait(slot, canary_->reason);
        continue;
      }
      // A restored store may bring back a task that must not run beside its successor.
      if (settled || (service_.stop_first && task.id->host == best.id->host)) {
        Remove(task, Cause::kReplaced, &result_.decision);
      } else if (task.current && task.live && task.ready()) {
        // This container is ready, but the rollout is not.
        Wait(slot, absl::StrCat("starting on ", best.id->host));
      }
    }
  }

  // A restored store may have the allocation of a service that has been renamed since.
  bool WouldStartBesideOrphan(const SlotTask& task) const {
    if (task.has_container()) return false;
    const AppTask* const writer = RemovedWriter(input_.table, service_);
    return writer != nullptr && writer->held && !task.held;
  }

  bool AnotherHostMayAccept(const Slot& slot, const SlotTask& best,
                            const std::optional<std::string>& required) {
    if (!best.refused() || service_.service().global) return false;
    Placer::Choice choice = placer_.Choose(*service_.plan, slot, avoid_, required);
    if (!choice.host && WasChangedSinceUpgrade(input_.cluster, input_.app))
      choice = ChooseInPlace(slot, required);
    if (choice.create_host_paths && !best.allocation->create_host_paths) return true;
    return !choice.host || !avoid_.contains(*choice.host);
  }

  void Keep(const Slot& slot, const SlotTask& task) {
    KEELSON_CHECK(task.current, "only a current container is kept");
    if (task.refused() && task.status->failing()) {
      result_.failures.try_emplace(service_.service().name, FailureOf(task));
    }
    if (task.allocation->stopped && !service_.stopped && AwaitsDependencies(slot)) {
      const auto unmet = UnmetDependency(service_.service(), input_.table, input_.rollout.status(),
                                         result_.failures);
      if (unmet) return Wait(slot, *unmet);
    }
    Update(*task.allocation);
    Monitor(slot, task);
    if (service_.awaits_overdue && !service_.stopped && task.live && IsOverdue(task)) {
      Wait(slot,
           absl::StrCat("is not ready in time, but keeps running, because it may be migrating its "
                        "data; `kvctl logs` shows its progress, and `kvctl rollout undo --to ",
                        ReleaseBefore(), "` ends it"));
    }
    if (task.stays && !task.live) Wait(slot, "its host is lost, and may return soon");
    if (task.held && !service_.hashes.Match(*task.allocation)) {
      Wait(slot, absl::StrCat("runs a release that the store has lost, on ", task.id->host,
                              "; run `kvctl up` to set the desired state"));
    }
  }

  int64_t ReleaseBefore() const {
    const model::RolloutStatus& status = input_.rollout.status();
    const auto own = status.fallback.find(service_.service().name);
    const bool is_kept = IsRollback(status) && own != status.fallback.end();
    return is_kept ? own->second : status.good.value_or(0);
  }

  void Monitor(const Slot& slot, const SlotTask& task) {
    if (!IsUnderWay(input_.rollout.status()) || service_.stopped) return;
    const std::optional<model::Millis> end = ReadyForAt(task, service_.update.monitor);
    if (!end || *end <= input_.now) return;
    result_.decision.RunAgainAt(*end);
    Wait(slot, absl::StrCat("monitoring the new container for ",
                            absl::FormatDuration(service_.update.monitor)));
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
    if (stored.stopped != service_.stopped) {
      if (!service_.stopped) allocation.restarted = input_.now;
      allocation.create_stopped = false;
      allocation.stop_timeout = service_.stopped ? input_.desired.stop_timeout : std::nullopt;
    }
    if (outdated) {
      cause = Cause::kRecordOutdated;
      allocation.release = input_.release;
      allocation.document_hash = service_.hashes.document;
      allocation.spec = service_.service().spec;
      allocation.networks = service_.plan->networks;
      allocation.volumes = service_.plan->volumes;
      allocation.origin = {};
      ExpandTemplates(input_.cluster, &allocation);
    }
    result_.decision.actions.push_back({PutAllocation{std::move(allocation)}, cause});
  }

  // `depends_on` orders the starts of a release, not the replacement of a container that has run.
  bool AwaitsDependencies(const Slot& slot) const {
    using Step = model::RolloutStatus::Step;
    if (!service_.service().beside.empty()) return true;  // It needs their containers.
    const Step step = input_.rollout.status().step;
    const bool has_ended = step == Step::kReady || step == Step::kRolledBack;
    // The rollout may have ended without this service, whose dependency fails.
    if (has_ended && !input_.rollout.status().failing.contains(service_.service().name))
      return false;
    return std::none_of(slot.tasks.begin(), slot.tasks.end(),
                        [](const SlotTask& task) { return task.current && task.ready(); });
  }

  std::optional<std::string> ReasonToWait(const Slot& slot) const {
    if (auto unmet = UnmetDependencyOfOneOff(service_, slot, input_.table, input_.rollout.status()))
      return unmet;
    if (AwaitsDependencies(slot)) {
      auto unmet = UnmetDependency(service_.service(), input_.table, input_.rollout.status(),
                                   result_.failures);
      if (unmet) return unmet;
      if (!skips_pre_start_ && AwaitsPreStart(service_, slot))
        return "waiting for the pre_start steps of replica 1";
    }
    if (auto writer = OtherWriter(input_.table, service_, slot)) return writer;
    if (canary_ && canary_->placed && PredecessorIn(slot) != nullptr)
      return "waiting for the canary";
    return gate_.Objection(slot);
  }

  void Replace(const Slot& slot, const std::optional<std::string>& required) {
    const Service& service = service_.service();
    if (service_.stopped) {
      // Containers of an earlier release would never be started again.
      RemoveIf(slot, Cause::kSpecChanged, [](const SlotTask& task) { return !task.current; });
      if (!IsCreationRequested(input_.desired, service.name)) return;
      const bool has_own = absl::c_any_of(slot.tasks, [](const auto& one) { return one.current; });
      if (!has_own && !IsVacant(slot)) return Wait(slot, "waiting for the old container to stop");
      return CreateUnstarted(slot);
    }
    if (const auto conflict = input_.port_conflicts.find(service.name);
        conflict != input_.port_conflicts.end()) {
      result_.failures.try_emplace(service.name,
                                   absl::StrCat(service.name, ": ", conflict->second));
      return Wait(slot, conflict->second);
    }
    if (placer_.no_shared_host()) return WaitForHost(slot, *placer_.no_shared_host());
    if (const auto reason = ReasonToWait(slot)) {
      if (KeepsFailedRelease() && AwaitsDependencies(slot)) CreateUnstarted(slot);
      return Wait(slot, *reason);
    }
    // Each search of the hosts would only find that this slot has to wait, too.
    if (const SlotTask* const old = in_place_wait_ ? ReplaceableIn(input_.cluster, slot) : nullptr;
        old != nullptr && old->ready())
      return WaitForOtherReplicas(slot);
    // A failed container would only take capacity from its successor.
    RemoveIf(slot, Cause::kTaskFailed,
             [](const SlotTask& task) { return !task.current && task.failed(); });
    const Placer::Choice choice = placer_.Choose(*service_.plan, slot, avoid_, required);
    if (!choice.host) return MakeRoom(slot, required, choice);
    gate_.Admit(slot);
    if (canary_) canary_->placed = true;
    const Cause cause = CauseOfReplacement(slot, service_.hashes);
    // Such a task serves no client, and its image may turn out to have a volume.
    RemoveIf(slot, cause,
             [](const SlotTask& task) { return !task.current && !task.has_container(); });
    if (service_.stop_first && !IsVacant(slot)) {
      RemoveIf(slot, cause, [](const SlotTask&) { return true; });
      return Wait(slot, kWaitsForOldContainer);
    }
    RemoveIf(slot, Cause::kHostRefused,
             [](const SlotTask& task) { return task.current && task.refused(); });
    result_.decision.actions.push_back(
        {placer_.Place(*service_.plan, service_.hashes, slot, choice), cause});
    for (const SlotTask& task : slot.tasks) placer_.NoteLeaving(task);
    Wait(slot, absl::StrCat("starting on ", *choice.host));
  }

  // A slot that fits nowhere gives up its own container before it preempts another one.
  void MakeRoom(const Slot& slot, const std::optional<std::string>& required, Placer::Choice none) {
    if (const Placer::Choice in_place = ChooseInPlace(slot, required); in_place.host) {
      const SlotTask& old = *ReplaceableIn(input_.cluster, slot);
      if (!MayStopFirst(input_.cluster, service_, old, input_.rollout.status(),
                        slot.host ? slot.host : required)) {
        none.reason += "; `update_config.order: stop-first` replaces the old container in place";
      } else if (!WasChangedSinceUpgrade(input_.cluster, input_.app)) {
        none.reason += "; the next `kvctl up` replaces the old container in place";
      } else {
        return ReplaceInPlace(slot, old, in_place, none.reason);
      }
    }
    const auto host = placer_.Preempt(*service_.plan, slot, required, &result_.decision);
    if (!host) return WaitForHost(slot, none);
    Wait(slot, absl::StrCat("preempting less important containers on ", *host));
  }

  Placer::Choice ChooseInPlace(const Slot& slot, const std::optional<std::string>& required) {
    const SlotTask* const old = ReplaceableIn(input_.cluster, slot);
    if (old == nullptr || required.value_or(old->id->host) != old->id->host) return {};
    // The agent waits only for the containers of its own host.
    if (service_.stop_first && !slot.host && HostsOf(slot).size() > 1) return {};
    return placer_.ChooseInPlace(*service_.plan, slot, *old, avoid_);
  }

  // The gate counts a slot with a single container only if the service always stops first.
  std::optional<model::Waiting> ObjectionToStop(const std::string& no_host) const {
    if (service_.stop_first || service_.update.parallelism <= 0) return std::nullopt;
    const BusySlots busy = CountBusySlots(service_);
    const int64_t allowed = service_.update.parallelism - stopped_in_place_ - busy.starting;
    if (busy.down < allowed) return std::nullopt;
    if (allowed <= 0)
      return model::Waiting{.reason = "waiting for the other replicas to become ready"};
    // A replica may stay down, and `kvctl up` gives up only on a slot that is unplaced.
    return model::Waiting{.reason = no_host +
                                    "; the old container is replaced in place once the other "
                                    "replicas are ready, or with `update_config.order: stop-first`",
                          .unplaced = true};
  }

  void WaitForOtherReplicas(const Slot& slot) {
    Wait(slot, in_place_wait_->reason);
    result_.waiting.back().unplaced = in_place_wait_->unplaced;
  }

  void ReplaceInPlace(const Slot& slot, const SlotTask& old, const Placer::Choice& choice,
                      const std::string& no_host) {
    if (IsBeingSettled(old)) return Wait(slot, "waiting for the adoption of the old container");
    if (old.ready()) {
      in_place_wait_ = ObjectionToStop(no_host);
      if (in_place_wait_ && slot.number == 1)
        skips_pre_start_ = HasRunPreStart(input_, service_.service());
      if (in_place_wait_) return WaitForOtherReplicas(slot);
      ++stopped_in_place_;
    }
    gate_.Admit(slot);
    // FencedWriter keeps the deletion in the transaction of the allocation that it follows.
    std::vector<Action>& actions = result_.decision.actions;
    if (old.failed()) {
      std::erase_if(actions, [&old](const Action& action) {
        const auto* const deletion = std::get_if<DeleteAllocation>(&action.change);
        return deletion != nullptr && deletion->task == *old.id;
      });
    }
    const Cause cause = CauseOfReplacement(slot, service_.hashes);
    placer_.GiveUp(old);
    actions.push_back({placer_.Place(*service_.plan, service_.hashes, slot, choice), cause});
    Remove(old, cause, &result_.decision);
    Wait(slot, absl::StrCat("starting on ", *choice.host));
  }

  bool KeepsFailedRelease() const {
    return !result_.failures.empty() && input_.desired.no_rollback_of == input_.release;
  }

  // Docker Compose's `create`, and its `up` if a dependency fails, leave containers that have not
  // started. A slot that cannot have one now gets its container at its start.
  void CreateUnstarted(const Slot& slot) {
    if (!slot.tasks.empty() || !CanExistUnstarted(service_.service(), slot.number) ||
        input_.port_conflicts.contains(service_.service().name) || placer_.no_shared_host() ||
        !IsVacant(slot) || OtherWriter(input_.table, service_, slot))
      return;
    const auto index = static_cast<size_t>(&slot - service_.slots.data());
    const auto required = placer_.RequiredHost(input_.table, service_, index, input_.desired);
    const Placer::Choice choice = placer_.Choose(*service_.plan, slot, avoid_, required);
    if (!choice.host) return;
    const auto& info = input_.cluster.hosts().at(*choice.host).info;
    if (!info || !info->features.contains(model::kComposeLifecycleFeature)) return;
    PutAllocation put = placer_.Place(*service_.plan, service_.hashes, slot, choice);
    put.allocation.stopped = put.allocation.create_stopped = true;
    result_.decision.actions.push_back({std::move(put), Cause::kEmptySlot});
  }

  // A rollout does not wait for ever for data that only a user can provide.
  void WaitForHost(const Slot& slot, const Placer::Choice& choice) {
    constexpr model::Millis kHostsHaveListedVolumes = 15000;
    const std::string& name = service_.service().name;
    const auto tie = DataAgainstMove(input_.cluster, slot, placer_.no_shared_host().has_value());
    Wait(slot, tie.value_or(choice.reason));
    result_.waiting.back().unplaced = true;
    if (tie) result_.failures.try_emplace(name, absl::StrCat(name, ": ", *tie));
    if (!choice.needs_user) return;
    const model::Millis deadline = input_.rollout.status().since + kHostsHaveListedVolumes;
    if (input_.now < deadline) return result_.decision.RunAgainAt(deadline);
    result_.failures.try_emplace(name, absl::StrCat(name, ": ", choice.reason));
  }

  bool IsVacant(const Slot& slot) {
    return slot.host ? !HostsOf(slot).contains(*slot.host) : HostsOf(slot).empty();
  }

  // The live hosts with a container of the slot's number, including one that is still stopping.
  const std::set<std::string>& HostsOf(const Slot& slot) {
    if (!occupied_) {
      occupied_.emplace();
      for (const auto* const entry : input_.cluster.TasksOf(input_.app)) {
        const model::SlotId& id = *entry->second.slot();
        if (id.service.name == service_.service().name && input_.cluster.IsLive(entry->first.host))
          (*occupied_)[id.number].insert(entry->first.host);
      }
    }
    return (*occupied_)[slot.number];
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
  std::optional<CanaryHold> canary_;
  // By slot: the live hosts that have a container of it. HostsOf fills it once.
  std::optional<std::map<int64_t, std::set<std::string>>> occupied_;
  int64_t stopped_in_place_ = 0;  // The ready containers that this decision replaces in place.
  std::optional<model::Waiting> in_place_wait_;  // Why it replaces no further one.
  // Replica 1 waits for the other replicas, so they do not wait for steps that have run before.
  bool skips_pre_start_ = false;
  Placer& placer_;
  ReplicasResult& result_;
};

}  // namespace

ReplicasResult ReconcileReplicas(const ReplicasInput& input, Placer& placer) {
  ReplicasResult result;
  for (const AppTask* task : input.table.surplus) {
    Remove(*task, Cause::kScaledDown, &result.decision);
    placer.NoteLeaving(*task);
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
