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
