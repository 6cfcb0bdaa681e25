#include "cluster/control/hosts/rebalance.h"

#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/application_store.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/schedule/data_balance.h"
#include "cluster/schedule/planner.h"

namespace keelson::control {
namespace {

using schedule::Move;

// A task may move twice, first to free capacity. Only its first and its last host matter.
std::vector<Move> MergeMoves(const std::vector<Move>& steps) {
  std::vector<Move> moves;
  for (const Move& step : steps) {
    const auto earlier =
        absl::c_find_if(moves, [&step](const Move& move) { return move.slot == step.slot; });
    if (earlier == moves.end()) {
      moves.push_back(step);
    } else {
      earlier->to = step.to;
      earlier->reason = step.reason;
    }
  }
  std::erase_if(moves, [](const Move& move) { return move.from == move.to; });
  return moves;
}

// Whether the slot has tasks only on its new host, and these are ready.
bool HasMoved(const model::ClusterView& view, const Move& move) {
  bool found = false;
  for (const auto* const entry : view.TasksOf(move.slot.app())) {
    const auto& [id, task] = *entry;
    if (!task.allocation || task.allocation->slot != move.slot) continue;
    if (id.host != move.to || !task.status || !task.status->ready()) return false;
    found = true;
  }
  return found;
}

// Whether neither the agents nor the scheduler have anything left to do.
bool IsSettled(const model::ClusterView& view, const std::vector<Move>& moves, model::Millis now) {
  for (const Move& move : moves) {
    for (const auto* const entry : view.TasksOf(move.slot.app())) {
      const auto& state = entry->second.status;
      const bool settled =
          state && (state->ready() || state->failing() || state->phase == model::Phase::kComplete);
      if (!entry->second.allocation || !settled) return false;
    }
  }
  // Only allocations count, because a scheduler of an earlier version keeps fewer other records.
  const schedule::Decision decision = schedule::Schedule(view, now);
  return absl::c_none_of(decision.actions, [](const schedule::Action& action) {
    return std::holds_alternative<schedule::PutAllocation>(action.change) ||
           std::holds_alternative<schedule::DeleteAllocation>(action.change);
  });
}

}  // namespace

Future<RebalancePlan> PlanRebalance(const Context& context, size_t max_moves, WithData with_data) {
  KEELSON_CHECK(max_moves > 0, "a rebalance may move at least one task");
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  RebalancePlan plan{MergeMoves(schedule::Rebalance(view, max_moves)), view.revision()};
  if (with_data == WithData::kYes)
    plan.data = schedule::PlanDataBalance(view, max_moves - plan.moves.size(), context.now());
  co_return plan;
}

Future<Done> StartRebalance(const Context& context, RebalancePlan plan) {
  std::map<AppId, std::map<model::Replica, model::MoveRequest>> moves_by_app;
  for (const Move& move : plan.moves) {
    const model::Replica replica{move.slot.service.name, move.slot.number};
    const model::MoveRequest request{.to = move.to, .revision = plan.revision};
    const bool is_new = moves_by_app[move.slot.app()].emplace(replica, request).second;
    KEELSON_CHECK(is_new, "a plan moves each slot once");
  }
  for (const auto& entry : moves_by_app) {
    const auto edit = [&entry](model::DesiredState& desired, const StoredApplication&) {
      desired.moves = entry.second;
    };
    KEELSON_AWAIT_OK(EditDesiredState(context, entry.first, edit));
  }
  co_return Done();
}

Future<RebalanceResult> WaitForRebalance(const Context& context, RebalancePlan plan) {
  std::vector<Move>& pending = plan.moves;
  const auto settled = [&](const model::ClusterView& view) {
    std::erase_if(pending, [&](const Move& move) {
      if (!HasMoved(view, move)) return false;
      context.Report(TaskMoved{move});
      return true;
    });
    return ReachedIf(pending.empty() || IsSettled(view, pending, context.now()));
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_OK(watch.WaitFor(settled));
  co_return RebalanceResult{std::move(pending)};
}

}  // namespace keelson::control
