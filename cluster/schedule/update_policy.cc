#include "cluster/schedule/update_policy.h"

#include <algorithm>

namespace keelson::schedule {

bool IsUnderWay(const model::RolloutStatus& rollout) {
  using Step = model::RolloutStatus::Step;
  return rollout.step != Step::kReady && rollout.step != Step::kRolledBack &&
         rollout.step != Step::kStopped;
}

const model::UpdateSpec* RollbackConfigOf(const Service& service, const model::AppView& view,
                                          const model::RolloutStatus& rollout) {
  if (rollout.step != model::RolloutStatus::Step::kRollingBack) return nullptr;
  if (const auto failed = view.releases.find(rollout.release); failed != view.releases.end()) {
    const auto& services = failed->second.application.services;
    const auto spec = services.find(service.name);
    if (spec != services.end() && spec->second->deploy.rollback_config) {
      return &*spec->second->deploy.rollback_config;
    }
  }
  const std::optional<model::UpdateSpec>& own = service.spec->deploy.rollback_config;
  return own ? &*own : nullptr;
}

std::optional<model::Millis> ReadyForAt(const AppTask& task, absl::Duration period) {
  if (period <= absl::ZeroDuration() || !task.ready()) return std::nullopt;
  // The status has the time of the agent's clock, which may be behind.
  return std::max(task.status->since, task.allocation->since) + absl::ToInt64Milliseconds(period);
}

bool HasFailed(const SlotTask& task, const ServiceSlots& service,
               const model::RolloutStatus& rollout) {
  if (!task.current || !task.live || task.status == nullptr) return false;
  // A refusal is no failure yet: another host may run the container.
  if (task.failed()) return !task.refused();
  return service.update.monitor > absl::ZeroDuration() && task.status->restarts > 0 &&
         !RunsToCompletion(*service.service().spec) &&
         rollout.step == model::RolloutStatus::Step::kRolling &&
         task.allocation->since >= rollout.since;
}

FailureAction ActionOnFailure(const ServiceSlots& service) {
  const double allowed =
      service.update.max_failure_ratio * static_cast<double>(service.slots.size());
  // Without a failed slot, the failure is one of the whole service, such as a port that is taken.
  const bool tolerated = service.failed > 0 && static_cast<double>(service.failed) <= allowed;
  return tolerated ? FailureAction::kContinue
                   : service.update.failure_action.value_or(FailureAction::kRollback);
}

}  // namespace keelson::schedule
