// The rules of `update_config` and `rollback_config`: the pace of a rollout, how long it watches
// new containers, and what follows from a failure.
#pragma once

#include <optional>
#include <string>

#include "cluster/schedule/slots.h"

namespace keelson::schedule {

using FailureAction = model::UpdateSpec::FailureAction;

// Whether the rollout has not reached its end yet, in either direction.
bool IsUnderWay(const model::RolloutStatus& rollout);

bool IsRollback(const model::RolloutStatus& rollout);

// Whether a failure of the desired release would be rolled back.
bool CanRollBack(const model::AppView& view, const model::RolloutStatus& rollout);

// Whether the file asks for the service's rollback, whatever has become of its data.
bool AsksForRollback(const model::ServiceSpec& spec);

// Whether one of the service's mounts is writable, and holds data that is not ephemeral.
bool WritesLastingData(const model::ServiceSpec& spec, const model::VolumeSpecs& volumes);

// Whether the container runs, and fails only by a time limit that its file has not set: that of the
// probe of its ports, or of a health check with the image's or the engine's timing.
bool IsOverdue(const AppTask& task);

// During a rollback, returns the `rollback_config` of the release that failed, or else that of the
// release that returns. Null at other times, and if neither has one.
const model::UpdateSpec* RollbackConfigOf(const Service& service, const model::AppView& view,
                                          const model::RolloutStatus& rollout);

// The time at which the task will have been ready for `period`. Nothing if it is not ready.
std::optional<model::Millis> ReadyForAt(const AppTask& task, absl::Duration period);

// Whether a container of this rollout has failed. With `monitor`, each exit is a failure, even if
// the container is restarted.
bool HasFailed(const SlotTask& task, const ServiceSlots& service,
               const model::RolloutStatus& rollout);

// REQUIRES: the service has a failure.
FailureAction ActionOnFailure(const ServiceSlots& service);

}  // namespace keelson::schedule
