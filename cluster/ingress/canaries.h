// Decides whether the containers of a new release answer worse than the old ones.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/model/route_health.h"

namespace keelson::ingress {

// The records that differ from the stored ones, by name. An absent one is to be deleted.
std::map<std::string, std::optional<model::Canary>> DecideCanaries(const model::ClusterView& view,
                                                                   model::Millis now);

}  // namespace keelson::ingress
