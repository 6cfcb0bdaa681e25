// Decides which tasks leave a host that is live but broken. Such a task is treated like one on a
// drained host: it is removed only if another host can take its successor, so data stays in place.
#pragma once

#include "cluster/model/cluster_view.h"

namespace keelson::schedule {

// Whether the host's engine has been down for longer than the grace period.
bool HasLostEngine(const model::HostView& host);

// - A host that has lost its engine is left by the tasks that do not run. With live-restore, a
//   container may still serve.
// - A host that has been isolated, or without its network, for longer than the grace period is left
//   by all tasks in the overlay network, unless their application keeps data there.
// - A host with a full disk is left by the tasks whose container has not been created.
bool IsStranded(const model::ClusterView& cluster, const model::HostView& host,
                const model::Allocation& allocation, const model::TaskStatus* status);

}  // namespace keelson::schedule
