// A restored store may not know of a volume, or of its newest copy. Until the other hosts have
// reported to it, no volume may therefore start empty on this one.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// A part of the agent's saved state.
struct RestoreGuard {
  std::set<std::string> peers = {};    // the hosts of the last view
  std::set<std::string> awaited = {};  // those that have not reported since the restore
  model::Millis restored_at = 0;

  // Call it with each complete view. Returns whether the state has changed.
  bool Update(const model::ClusterView& view, bool restored, model::Millis now);

  friend bool operator==(const RestoreGuard&, const RestoreGuard&) = default;
};
void Describe(model::Fields<RestoreGuard>& field);

}  // namespace keelson::agent
