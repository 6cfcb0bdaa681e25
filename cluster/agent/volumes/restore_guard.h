// A restored store may not know of a volume, or of its newest copy. Until the other hosts have
// reported to it, no volume may therefore start empty on this one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// A part of the agent's saved state.
struct RestoreGuard {
  using Hosts = std::map<std::string, model::Millis>;  // with HostInfo::reporting_since

  Hosts peers = {};    // as of the last view
  Hosts awaited = {};  // those that have not reported since the restore, as they were before it
  model::Millis restored_at = 0;

  // Call it with each complete view. Returns whether the state has changed.
  bool Update(const model::ClusterView& view, bool restored, model::Millis now);

  // The same for a store that was not restored. It reads only the hosts that have changed since
  // `mark`, unless it awaits some.
  bool Follow(const model::ClusterView& view, model::ChangeLog::Mark* mark, model::Millis now);

  // Takes back what the peers have reported since they were `earlier`.
  void RevertReports(const Hosts& earlier);

  // The awaited hosts that the store does not know. The host publishes them, because another host
  // may never have heard of them.
  std::vector<std::string> Unregistered() const;

  // Returns a host that may have a volume of which the store does not know.
  std::optional<std::string> FirstAwaited(const model::ClusterView& view) const;

  friend bool operator==(const RestoreGuard&, const RestoreGuard&) = default;
};
void Describe(model::Fields<RestoreGuard>& field);

}  // namespace keelson::agent
