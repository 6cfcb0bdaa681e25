#include "cluster/schedule/update_policy.h"

#include <algorithm>

namespace keelson::schedule {

bool IsUnderWay(const model::RolloutStatus& rollout) {
  using Step = model::RolloutStatus::Step;
  return rollout.step != Step::kReady && rollout.step != Step::kRolledBack &&
         rollout.step != Step::kStopped;
}

bool IsRollback(const model::RolloutStatus& rollout) {
  using Step = model::RolloutStatus::Step;
  return rollout.step == Step::kRollingBack || rollout.step == Step::kRolledBack;
}

bool CanRollBack(const model::AppView& view, const model::RolloutStatus& rollout) {
  return rollout.good && rollout.good != rollout.release && view.releases.contains(*rollout.good) &&
         view.desired && view.desired->no_rollback_of != rollout.release;
}

// A canary is always ready before its verdict.
bool AsksForRollback(const model::ServiceSpec& spec) {
  return spec.deploy.update_config.failure_action == FailureAction::kRollback || spec.canary;
}

bool WritesLastingData(const model::ServiceSpec& spec, const model::VolumeSpecs& volumes) {
  return std::any_of(spec.mounts.begin(), spec.mounts.end(), [&](const model::MountSpec& mount) {
    const std::optional<model::DataKind> kind = LocalDataOf(mount);
    if (!kind || mount.read_only) return false;
    if (kind == model::DataKind::kProjectDirectory) return true;
    if (kind != model::DataKind::kNamedVolume) return !spec.ephemeral;
    const auto volume = volumes.find(mount.source);
    return volume == volumes.end() || volume->second.external || !volume->second.ephemeral;
  });
}

bool IsOverdue(const AppTask& task) {
  // A container that exits repeatedly has the phase kStarting.
  if (!task.failed() || task.status->phase != model::Phase::kRunning) return false;
  if (!HasHealthcheck(*task.allocation->spec)) return true;
  const model::HealthcheckSpec& check = *task.allocation->spec->healthcheck;
  return !(check.interval || check.retries || check.start_period);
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
  if (service.awaits_overdue && IsOverdue(task)) return false;
  // A refusal is no failure yet: another host may run the container.
  if (task.failed()) return !task.refused();
  // Swarm monitors only updates. At their first start, services exit until they find each other.
  if (FollowsSwarm(*service.service().spec) && !rollout.good) return false;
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
