// Starts, follows and cancels moves of volumes. schedule/move_plan.h plans them.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/move.h"

namespace keelson::control {

struct MoveStatus {
  std::string id = {};
  model::Move move = {};
  int64_t bytes = 0;  // As in model::MoveReport.
  int64_t total = 0;
  std::optional<std::string> obstacle = {};  // What the move, or its cleanup, waits for.
  bool cleaning_up = false;  // It has finished, and a live host is still removing a copy.
  std::vector<std::string> old_copies = {};  // The volumes that the source still has afterwards.
};

// The moves of the last day, the oldest first.
std::vector<MoveStatus> MovesIn(const model::ClusterView& view);

// Stores the request, and yields its id. It needs an admin.
Future<std::string> StartMove(const Context& context, model::Move move);

// Yields once the moves have finished and the hosts have cleaned up. `observe` gets each of them
// after each poll. Future::Cancel ends the wait with Cancelled; the moves continue.
Future<std::vector<MoveStatus>> WaitForMoves(const Context& context, std::vector<std::string> ids,
                                             std::function<void(const MoveStatus&)> observe);

// Asks the scheduler to undo the move of `volume`, and yields its id. After the switch, that only
// ends the wait for the services, and keeps the old copy.
Future<std::string> CancelMove(const Context& context, std::string volume);

// Fails if a user's change of a copy of `volume` would interfere with a move.
absl::Status CheckNotMoving(const model::ClusterView& view, const std::string& volume);

}  // namespace keelson::control
