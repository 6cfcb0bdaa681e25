// Decides which application owns each route. These functions have no effect.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/route_health.h"

namespace keelson::ingress {

struct WantedRoute {
  model::Route record = {};
  std::vector<std::string> users = {};  // The leader seals them into the record.
};

// The records that differ from the stored ones, by name. An absent one is to be deleted.
std::map<std::string, std::optional<WantedRoute>> DecideRoutes(const model::ClusterView& view);

// Whether the application publishes port 80 or 443 itself.
bool PublishesWebPort(const model::ApplicationSpec& application);

// Refuses an application whose routes or ports are in conflict with each other or with the cluster.
absl::Status CheckRoutes(const model::ClusterView& view, const model::ApplicationSpec& application);

}  // namespace keelson::ingress
