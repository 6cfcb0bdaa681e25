// When a service that runs once, such as a migration, has to run again, and what it waits for.
#pragma once

#include <optional>
#include <string>

#include "cluster/schedule/slots.h"

namespace keelson::schedule {

// Whether a completed task must run again, because data that it may have filled starts empty: its
// own, or that of a dependency. A rollout then runs it before its dependents. The slots of `table`
// need not have their tasks yet.
bool LosesResult(const AppTask& task, const ServiceSlots& service, const SlotTable& table,
                 const model::RolloutStatus& rollout, Placement& placement);

// A one-off must find the data that it prepares, which a service between the two does not prove:
// that one may have stayed ready. Returns a direct or indirect dependency as the reason for waiting.
std::optional<std::string> UnmetDependencyOfOneOff(const model::AppId& app,
                                                   const ServiceSlots& service,
                                                   const SlotTable& table,
                                                   const model::RolloutStatus& rollout,
                                                   const model::ClusterView& cluster,
                                                   const VolumeIndex& index);

}  // namespace keelson::schedule
