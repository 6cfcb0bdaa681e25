// Gives services the meaning that `docker stack deploy` gives them (docs/migrate/swarm.md).
#pragma once

#include <optional>
#include <set>
#include <string>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

struct SwarmChoice {
  // If absent, a deployed service keeps its meaning, and a new one follows Swarm if any other does.
  std::optional<bool> follow = {};
  bool suggest =
      false;  // Reports services that seem to be written for Swarm, and lack its meaning.
};

// Fills in Swarm's defaults for `services`, and reports KeyIgnored. Refuses templates that cannot
// be expanded. `current` is null if the application is not deployed.
absl::Status ApplySwarmMeaning(const Context& context, const SwarmChoice& choice,
                               const model::Release* current, const std::set<std::string>& services,
                               model::ApplicationSpec* application);

// Refuses a service that follows Swarm while an agent would ignore that.
absl::Status CheckSwarmSupport(const model::ClusterView& view,
                               const model::ApplicationSpec& application);

}  // namespace keelson::control
