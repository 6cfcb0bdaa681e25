// Predicts the state that the cluster reaches if nothing fails. `kvctl plan` shows it.
#pragma once

#include "cluster/model/cluster_view.h"

namespace keelson::schedule {

// Repeats decisions, with agents that carry out each allocation at once, until nothing changes.
model::ClusterView Forecast(model::ClusterView view, model::Millis now);

}  // namespace keelson::schedule
