// What must hold of the addresses of services at every revision:
//
// - No service has two addresses. Each address is one key, so no two services share one.
// - A service's address does not change while one of its containers runs.
// - Unless the store was restored, a service has the address that its allocations carry.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::sim {

class AddressRules {
 public:
  enum class Store { kIntact, kBeingRestored, kRestored };

  // Call it after each revision. Returns the rule that `view` breaks.
  std::optional<std::string> Check(const model::ClusterView& view, Store store);

 private:
  std::map<model::ServiceId, model::AddressNumber> running_;  // At the previous revision.
};

}  // namespace keelson::sim
