// Finds the containers that a change of `deploy.placement` has put on a wrong host.
//
// Only the rollout of such a change moves containers. A host that loses a label keeps its
// containers, and so does one on which an earlier version has left them.
#pragma once

#include <optional>
#include <string>

#include "cluster/schedule/slots.h"

namespace keelson::schedule {

// False if too little is known of the host.
bool BreaksConstraints(const model::ClusterView& cluster, const std::string& host,
                       const Service& service);

// Whether the rollout applies other constraints, or another limit for each host, to the task.
bool HasNewPlacement(const AppTask& task, const Service& service, const model::AppView& view,
                     const model::RolloutStatus& rollout);

// Marks the tasks beyond a new `max_replicas_per_node`. The lowest slots stay.
void MarkCrowded(const model::AppView& view, const model::RolloutStatus& rollout,
                 ServiceSlots& service);

bool HasMisplacedTask(const ServiceSlots& service);

// If data ties a misplaced task of the slot to its host, returns what the user can do.
// With `whole_app`, the data of all of the application's containers counts.
std::optional<std::string> DataAgainstMove(const model::ClusterView& cluster, const Slot& slot,
                                           bool whole_app);

}  // namespace keelson::schedule
