#include "cluster/schedule/rollout.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/model/host_health.h"
#include "cluster/schedule/misplaced.h"
#include "cluster/schedule/release_changes.h"
#include "cluster/schedule/rollback.h"
#include "cluster/schedule/update_policy.h"

namespace keelson::schedule {
namespace {

using Step = model::RolloutStatus::Step;

constexpr size_t kReleasesKept = 11;  // The running one, and ten to roll back to.

bool IsServing(const Slot& slot) {
  return std::any_of(slot.tasks.begin(), slot.tasks.end(),
                     [](const SlotTask& task) { return task.live && task.ready(); });
}

// Whether the slot has its new container, which is not ready yet.
bool IsUpdating(const Slot& slot, const ServiceSlots& service, Step step) {
  const bool stop_first = service.stop_first;
  const bool continues = service.failure && ActionOnFailure(service) == FailureAction::kContinue;
  return std::any_of(slot.tasks.begin(), slot.tasks.end(), [&](const SlotTask& task) {
    if (!task.current || !task.stays || task.ready()) return false;
    if (continues && task.failed()) return false;
    if (!stop_first) return slot.tasks.size() > 1 && !task.refused();
    // A failed container blocks the other slots only during a rollout, which is then rolled back.
    return !task.complete() && (!task.failed() || step == Step::kRolling);
  });
}

// Whether the failure is that of a misplaced task without a host. After a rollback, the former
// constraints would forbid the move that its data needs.
bool AwaitsMoveOfData(const ServiceSlots& service, const std::string& failure,
                      const std::vector<model::Waiting>& waiting) {
  return HasMisplacedTask(service) && absl::c_any_of(waiting, [&](const model::Waiting& one) {
           return one.unplaced && failure == absl::StrCat(one.service, ": ", one.reason);
         });
}

bool HasTaskOf(int64_t release, const ServiceSlots& service) {
  const auto belongs = [release](const SlotTask& task) {
    return task.allocation->release == release;
  };
  return absl::c_any_of(service.slots,
                        [&](const Slot& slot) { return absl::c_any_of(slot.tasks, belongs); });
}

}  // namespace

Rollout::Rollout(const model::AppId& app, const model::AppView& view, const VolumeIndex& volumes,
                 model::Millis now)
    : app_(app), view_(view), now_(now), status_(view.status.value_or(model::RolloutStatus())) {
  KEELSON_CHECK(view.desired, "only a desired application has a rollout");
  status_.waiting.clear();
  status_.stuck.clear();
  const model::DesiredState& desired = *view.desired;
  if (!view.status || status_.release != desired.release || status_.attempt != desired.attempt) {
    status_.release = desired.release;
    status_.attempt = desired.attempt;
    status_.refused.clear();
    status_.kept.clear();
    status_.failing.clear();
    const std::optional<std::string> loss = LossByOlderClient(view, status_);
    SetStep(loss ? Step::kRollingBack : Step::kRolling, loss.value_or(""));
  }
  if (status_.good == status_.release || status_.step == Step::kRolledBack)
    status_.renewed = desired.renewed;
  NoteNewVolumes(volumes);
}

// A request for a new volume concerns the generation that exists when the scheduler first sees it,
// and ends with its rollout. It cannot be granted twice, however long the desired state lists it.
void Rollout::NoteNewVolumes(const VolumeIndex& volumes) {
  const model::DesiredState& desired = *view_.desired;
  std::map<std::string, int64_t> known = std::exchange(status_.new_volumes, {});
  if (std::exchange(status_.new_volumes_at, desired.new_volumes_at) != desired.new_volumes_at)
    known.clear();
  for (const std::string& name : desired.new_volumes) {
    const int64_t generation = volumes.Newest(name).value_or(model::Volume()).generation;
    const int64_t first =
        status_.step == Step::kRolling ? generation : model::RolloutStatus::kSpent;
    status_.new_volumes[name] = known.try_emplace(name, first).first->second;
  }
}

const model::Release* Rollout::good_release() const {
  const auto found = status_.good ? view_.releases.find(*status_.good) : view_.releases.end();
  return found != view_.releases.end() ? &found->second : nullptr;
}

const model::Release* Rollout::active_release() const {
  const std::optional<int64_t> number = IsRollback(status_) ? status_.good : status_.release;
  const auto found = number ? view_.releases.find(*number) : view_.releases.end();
  return found != view_.releases.end() ? &found->second : nullptr;
}

void Rollout::SetStep(Step step, const std::string& message) {
  if (status_.step != step || status_.since == 0) {
    status_.since = now_;
    status_.refused.clear();
  }
  if (step != Step::kRolling) {
    for (auto& [name, generation] : status_.new_volumes) generation = model::RolloutStatus::kSpent;
  }
  status_.step = step;
  status_.message = message;
}

void Rollout::Observe(const SlotTable& table, const model::ClusterView& cluster) {
  for (const auto& [name, service] : table.services) {
    // If a host has both a refused and a ready container, the last one by id counts.
    std::map<model::TaskId, bool> refusals;
    for (const Slot& slot : service.slots) {
      for (const SlotTask& task : slot.tasks) {
        if (task.current && (task.refused() || task.ready())) refusals[*task.id] = task.refused();
      }
    }
    std::set<std::string>& hosts = status_.refused[name];
    // The fault of a broken host may have caused its refusal, so it is tried again once it works.
    std::erase_if(hosts, [&all = cluster.hosts()](const std::string& host) {
      return all.contains(host) && model::IsBroken(all.at(host));
    });
    for (const auto& [task, refused] : refusals) {
      if (refused) hosts.insert(task.host);
      if (!refused) hosts.erase(task.host);
    }
    if (hosts.empty()) status_.refused.erase(name);
  }
  if (good_release() != nullptr) NoteFallbacks(view_, *active_release(), table, &status_);
}

const std::set<std::string>& Rollout::HostsThatRefused(const std::string& service) const {
  static const auto* const none = new std::set<std::string>;
  const auto found = status_.refused.find(service);
  return found != status_.refused.end() ? found->second : *none;
}

void Rollout::SetAsideUnrelated(const SlotTable& table,
                                std::map<std::string, std::string>* failures) {
  if (IsUnderWay(status_)) {
    status_.failing = UnrelatedFailures(table, *failures, status_.waiting);
  } else {
    std::erase_if(status_.failing, [&table](const auto& entry) {
      const auto service = table.services.find(entry.first);
      return service == table.services.end() ||
             service->second.Meets(model::Dependency::Condition::kHealthy);
    });
  }
  for (const auto& [name, reason] : status_.failing) failures->erase(name);
}

bool Rollout::IsComplete(const SlotTable& table) const {
  return absl::c_all_of(table.services, [this](const auto& entry) {
    return entry.second.stopped || status_.failing.contains(entry.first) ||
           entry.second.Meets(model::Dependency::Condition::kHealthy);
  });
}

void Rollout::Advance(const SlotTable& table, std::map<std::string, std::string> failures,
                      std::vector<model::Waiting> waiting) {
  status_.waiting = std::move(waiting);
  if (view_.desired->stopped) return SetStep(Step::kStopped, "");
  SetAsideUnrelated(table, &failures);
  const auto is_on_trial = [this](const auto& one) { return status_.fallback.contains(one.first); };
  if (IsRollback(status_) && absl::c_any_of(failures, is_on_trial))
    return RollBack(table, failures, status_.message);

  const bool all = IsComplete(table);
  const bool waits = absl::c_any_of(status_.waiting, [this](const model::Waiting& one) {
    return !status_.failing.contains(one.service);
  });
  const Step step = status_.step;
  if (step == Step::kRollingBack && !all && !failures.empty()) {
    status_.stuck = failures.begin()->second;
  }
  const bool forward =
      step != Step::kReady && step != Step::kRollingBack && step != Step::kRolledBack;
  if (all && !waits) {
    // A host that refused a container may accept the next one.
    if (status_.failing.empty()) status_.refused.clear();
    if (step == Step::kRollingBack) return SetStep(Step::kRolledBack, status_.message);
    if (!forward) return;
    MarkGood(status_.release);
    status_.fallback.clear();
    status_.kept.clear();
    status_.one_offs.clear();
    status_.renewed = view_.desired->renewed;
    return SetStep(Step::kReady, "");
  }
  if (view_.desired->paused && forward) return SetStep(Step::kPaused, "");
  if (step == Step::kStopped || step == Step::kPaused) return SetStep(Step::kRolling, "");
  if (!failures.empty() && forward) Fail(table, failures);
}

// A rollout that continues after a failure ends as failed once it has tried all slots.
void Rollout::Fail(const SlotTable& table, const std::map<std::string, std::string>& failures) {
  bool ended = true;
  std::optional<std::string> pause;
  for (const auto& [name, failure] : failures) {
    const ServiceSlots& service = table.services.at(name);
    const FailureAction action = AwaitsMoveOfData(service, failure, status_.waiting)
                                     ? FailureAction::kPause
                                     : ActionOnFailure(service);
    if (action == FailureAction::kRollback) {
      if (!CanRollBack(view_, status_)) return SetStep(Step::kFailed, failure);
      return RollBack(table, failures, failure);
    }
    if (action == FailureAction::kPause && !pause) pause = failure;
    ended &= service.failed == 0 ||
             service.ready + service.complete + service.failed >= service.slots.size();
  }
  if (pause) return SetStep(Step::kFailed, *pause + "; the rollout is paused");
  if (ended) SetStep(Step::kFailed, failures.begin()->second);
}

void Rollout::RollBack(const SlotTable& table, const std::map<std::string, std::string>& failures,
                       std::string message) {
  const model::Release& good = *good_release();
  RollbackPlan plan = PlanRollback(view_, *active_release(), table, status_, failures);
  for (const std::string& note : plan.notes) absl::StrAppend(&message, "; ", note);
  status_.kept = std::move(plan.kept);
  const int64_t newest = view_.releases.rbegin()->first;
  if (!plan.possible || newest == std::numeric_limits<int64_t>::max())
    return SetStep(Step::kFailed, message);

  status_.fallback = std::move(plan.fallback);
  if (plan.mixture) {
    if (!IsRollback(status_))
      absl::StrAppend(&message, "; the other services return to release ", good.number);
    // With a later time, the restored images would count as newer than the user's last build.
    mixture_ = {newest + 1, good.at, kAuthorOfMixtures, *std::move(plan.mixture)};
    if (IsRollback(status_)) status_.never_ready.insert(good.number);
    MarkGood(newest + 1);
  }
  begins_rollback_ = true;
  SetStep(Step::kRollingBack, message);
}

void Rollout::MarkGood(int64_t good) {
  std::erase_if(status_.never_ready,
                [&](int64_t number) { return number == good || !view_.releases.contains(number); });
  for (const auto& [number, release] : view_.releases) {
    if (number > status_.good.value_or(0) && number < good) status_.never_ready.insert(number);
  }
  status_.good = good;
}

Decision Rollout::FailWithoutRelease() {
  SetStep(Step::kFailed, absl::StrCat("release ", status_.release, " is not stored"));
  return Publish({});
}

Decision Rollout::Publish(const std::vector<model::Waiting>& waiting_jobs) {
  KEELSON_CHECK(status_.release == view_.desired->release, "the status is of the desired release");
  status_.waiting.insert(status_.waiting.end(), waiting_jobs.begin(), waiting_jobs.end());
  Decision decision;
  if (mixture_) {
    // A user may be storing a release with the same number.
    const std::string key = model::ReleaseKey(app_, mixture_->number);
    decision.actions.push_back(
        {Transaction{.unchanged = {{key, 0}},
                     .writes = {{model::RolloutStatusKey(app_), ToJson(status_)},
                                {key, ToJson(*mixture_)}}},
         Cause::kRolloutProgress});
  } else if (view_.status != status_) {
    decision.actions.push_back({PutRolloutStatus{app_, status_}, Cause::kRolloutProgress});
  }
  if (view_.releases.size() <= kReleasesKept) return decision;
  const int64_t oldest = view_.releases.begin()->first;
  const bool is_fallback =
      absl::c_any_of(status_.fallback, [oldest](const auto& one) { return one.second == oldest; });
  if (oldest != status_.good && oldest != status_.release && !is_fallback && !mixture_) {
    decision.actions.push_back({DeleteRelease{app_, oldest}, Cause::kRetention});
  }
  return decision;
}

UpdateGate::UpdateGate(const ServiceSlots& service, const model::DesiredState& desired,
                       const model::RolloutStatus& rollout, model::Millis now)
    : service_(service) {
  if (desired.paused) paused_ = "the rollout is paused";
  const bool pauses = service.failure ? ActionOnFailure(service) == FailureAction::kPause
                                      : service.update.failure_action == FailureAction::kPause &&
                                            rollout.step == Step::kFailed;
  // A service that no rollback restores must not lose its other replicas as well.
  const bool is_kept = service.failure && rollout.kept.contains(service.service().name);
  if ((pauses || is_kept) && IsUnderWay(rollout)) {
    paused_ = "the rollout is paused, because a replica has failed";
  } else if (rollout.step == Step::kFailed && HasMisplacedTask(service) &&
             !HasTaskOf(rollout.release, service)) {
    // The failure may be older than the upgrade from d3e5289, which must replace no container.
    paused_ = "the release has failed, so its new placement waits for the next `up`";
  }
  for (const Slot& slot : service.slots) {
    bool updating = IsUpdating(slot, service, rollout.step);
    for (const SlotTask& task : slot.tasks) {
      const auto end = task.current ? ReadyForAt(task, service.update.delay) : std::nullopt;
      if (!end || *end <= now || !IsUnderWay(rollout)) continue;
      updating = true;
      delayed_until_ = std::min(*end, delayed_until_.value_or(*end));
    }
    if (updating) updating_.push_back(&slot);
  }
}

std::optional<std::string> UpdateGate::Objection(const Slot& slot) const {
  if (!IsServing(slot)) return std::nullopt;
  if (paused_) return paused_;
  const int64_t parallelism = service_.update.parallelism;
  if (parallelism <= 0 || updating_.size() < static_cast<size_t>(parallelism)) return std::nullopt;
  if (delayed_until_) {
    return absl::StrCat("waiting for the delay of ", absl::FormatDuration(service_.update.delay));
  }
  const Slot& other = *updating_.front();
  if (other.host)
    return absl::StrCat("waiting for the replica on ", *other.host, " to become ready");
  return absl::StrCat("waiting for replica ", other.number, " to become ready");
}

void UpdateGate::Admit(const Slot& slot) {
  KEELSON_CHECK(!Objection(slot), "no more slots are updated than `parallelism` allows");
  if (IsServing(slot) || service_.stop_first) updating_.push_back(&slot);
}

bool AwaitsPreStart(const ServiceSlots& service, const Slot& slot) {
  const auto& steps = service.service().spec->pre_start;
  const auto shared = [](const model::InitContainer& step) { return !step.per_replica; };
  if (slot.number <= 1 || std::none_of(steps.begin(), steps.end(), shared)) return false;
  const std::vector<SlotTask>& first = service.slots.front().tasks;
  return std::none_of(first.begin(), first.end(), [](const SlotTask& task) {
    return task.current && task.status != nullptr && (task.status->running || task.complete());
  });
}

std::string WaitingFor(const std::string& service, model::Dependency::Condition until) {
  using Until = model::Dependency::Condition;
  return absl::StrCat("waiting for ", service,
                      until == Until::kCompleted ? " to complete"
                      : until == Until::kHealthy ? " to become ready"
                                                 : " to start");
}

std::optional<std::string> UnmetDependency(const Service& service, const SlotTable& table,
                                           const model::RolloutStatus& rollout,
                                           const std::map<std::string, std::string>& failures) {
  using Until = model::Dependency::Condition;
  for (const auto& [name, dependency] : service.spec->depends_on) {
    const auto found = table.services.find(name);
    if (found == table.services.end()) {
      if (!dependency.required) continue;
      return absl::StrCat("depends on ", name, ", which is not part of the application");
    }
    const ServiceSlots& other = found->second;
    // A user has stopped the dependency. Only a service that needs its container waits for it.
    // The stop of a dependency that has failed releases nothing until the next rollout.
    if (other.stopped && rollout.step != Step::kFailed &&
        !absl::c_linear_search(service.beside, name))
      continue;
    const Until until = dependency.condition;
    if (other.Meets(until)) continue;
    if (const auto failure = failures.find(name); failure != failures.end()) {
      if (!dependency.required) continue;
      return absl::StrCat("depends on ", name, ", which failed: ", failure->second);
    }
    return WaitingFor(name, until);
  }
  return std::nullopt;
}

}  // namespace keelson::schedule
