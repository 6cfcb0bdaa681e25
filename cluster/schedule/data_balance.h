// Chooses the moves of volumes that empty a host, or that spread data over the hosts. The data that
// an application has on one host stays together if another host can take all of it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/model/move.h"

namespace keelson::schedule {

struct DataMoves {
  std::vector<model::Move> moves = {};
  std::map<std::string, absl::Status> staying = {};  // By volume: why it cannot move.
};

// Leaves out the volumes that are moving already, mirrored ones, and ephemeral ones in use.
DataMoves PlanEvacuation(model::ClusterView view, const std::string& host, model::Millis now);

// Moves the data of ready applications, while one host has that of two more applications than
// another one. The moves restart at most `max_slots` containers.
std::vector<model::Move> PlanDataBalance(model::ClusterView view, size_t max_slots,
                                         model::Millis now);

}  // namespace keelson::schedule
