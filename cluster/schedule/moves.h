// The controller of moves. cluster/agent/MOVES.md has the phases.
#pragma once

#include <cstdint>

#include "cluster/model/move.h"
#include "cluster/schedule/action.h"

namespace keelson::schedule {

// Advances each move by at most one phase.
//
// A restored store may hold reports that are no longer true. The leader therefore passes a new
// `round` after its election and after each restore, and the hosts have to confirm that round.
Decision ReconcileMoves(const model::ClusterView& view, int64_t round, model::Millis now);

}  // namespace keelson::schedule
