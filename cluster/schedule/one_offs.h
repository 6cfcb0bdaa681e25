// When a service that runs once, such as a migration, has to run again, and what it waits for.
#pragma once

#include <optional>
#include <string>

#include "cluster/schedule/slots.h"

namespace keelson::schedule {

// Sets ServiceSlots::empty_dependency. The slots need not have their tasks yet.
void MarkEmptyDependencies(const model::AppId& app, const model::ClusterView& cluster,
                           const VolumeIndex& index, SlotTable* table);

// Whether a completed task must run again, because data that it may have filled starts empty: its
// own, or that of a dependency. A rollout then runs it before its dependents.
bool LosesResult(const AppTask& task, const ServiceSlots& service, const SlotTable& table,
                 const model::RolloutStatus& rollout, Placement& placement);

// A one-off must find the data that it prepares, which a service between the two does not prove:
// that one may have stayed ready. Returns the direct or indirect dependency to wait for.
std::optional<std::string> UnmetDependencyOfOneOff(const ServiceSlots& service, const Slot& slot,
                                                   const SlotTable& table,
                                                   const model::RolloutStatus& rollout);

}  // namespace keelson::schedule
