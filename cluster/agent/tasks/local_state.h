// The last desired state of this host, saved in plan.json. An agent that starts while the store is
// unavailable runs what this file says.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/agent/tasks/exit_history.h"
#include "cluster/model/allocation.h"
#include "cluster/model/store_epoch.h"

namespace keelson::agent {

using Allocations = std::map<model::AllocationId, model::Allocation>;
using AllocationIds = std::set<model::AllocationId>;

struct LocalState {
  int64_t subnet = 0;  // the number of the host's subnet, from 1; 0 until it has one
  Allocations allocations = {};
  std::string boot = {};               // the machine's boot id when the file was written
  AllocationIds running = {};          // their containers run
  AllocationIds ready = {};            // their containers run and are ready
  std::set<std::string> revoked = {};  // the keys of callers that are refused
  model::StoreEpoch epoch = {};        // of the store that all this came from
  AllocationIds orphaned = {};         // a subset of `allocations` that a restored store lacks
  // The exit codes of containers that have ended for good. They must not be created again.
  std::map<model::AllocationId, int64_t> finished = {};
  std::map<model::AllocationId, ExitHistory> exits = {};
  model::Origin origin = {};
};

std::string ToJson(const LocalState& state);
absl::StatusOr<LocalState> ReadLocalState(std::string_view json);

}  // namespace keelson::agent
