// The metrics of backups, which the scheduler leader serves.
#pragma once

#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::backup {

// In Prometheus's text format. Ephemeral volumes without backups are left out.
std::string MetricsOf(const model::ClusterView& view, model::Millis now);

}  // namespace keelson::backup
