// Moves tasks so that all hosts are used again: PlanRebalance, StartRebalance, WaitForRebalance.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/move.h"
#include "cluster/schedule/rebalance.h"

namespace keelson::control {

struct RebalancePlan {
  std::vector<schedule::Move> moves = {};  // at most one for each slot
  int64_t revision = 0;                    // of the view that the plan is based on
  std::vector<model::Move> data = {};      // for StartMove, after `moves`
};

// Changes nothing. REQUIRES: `max_moves` is positive.
enum class WithData { kNo, kYes };
Future<RebalancePlan> PlanRebalance(const Context& context, size_t max_moves,
                                    WithData with_data = WithData::kNo);

// Adds the moves to the desired state of their applications.
Future<Done> StartRebalance(const Context& context, RebalancePlan plan);

struct RebalanceResult {
  std::vector<schedule::Move> abandoned = {};  // their target hosts no longer accept the task
};

// Reports TaskMoved. Future::Cancel ends the wait with Cancelled; the moves continue.
Future<RebalanceResult> WaitForRebalance(const Context& context, RebalancePlan plan);

}  // namespace keelson::control
