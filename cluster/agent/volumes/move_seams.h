// The work on the data of a move (MOVES.md). The agent decides when each step runs.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "cluster/agent/background.h"
#include "cluster/model/move.h"

namespace keelson::agent {

// One host's work on one move. Any thread.
struct MoveWork {
  const std::string id;
  const model::Move move;  // Its status is not kept current.
  // Set if the move will not switch. A running Prepare or Finish should then return soon.
  std::atomic<bool> cancelled = false;
  // The agent publishes these two, as in model::MoveReport.
  std::atomic<int64_t> bytes = 0;
  std::atomic<int64_t> total = 0;
};
using SharedMoveWork = std::shared_ptr<MoveWork>;

// Fills the new copies on the target. The agent calls one function at a time for a move, on the
// loop. After a crash it calls the interrupted function again, and Prepare before Finish.
// Unavailable is retried for a while. Any other error before the switch undoes the move.
class MoveReceiver {
 public:
  virtual ~MoveReceiver() = default;

  // Fails if the host has no room, or has data that the move would overwrite. Changes nothing.
  // It is not called again once Prepare has been.
  virtual client::Future<Done> Check(SharedMoveWork work) = 0;
  // Does as much as is possible while the services run.
  virtual client::Future<Done> Prepare(SharedMoveWork work) = 0;
  // Nothing writes to the old copies any longer. Completes the new ones, and makes them durable.
  // The old copies must stay usable.
  virtual client::Future<Done> Finish(SharedMoveWork work) = 0;
  // The records have switched. Puts the new copies where containers mount them. It is retried
  // until it succeeds, and no container starts on the volumes before that.
  virtual client::Future<Done> Commit(SharedMoveWork work) = 0;
  // The records will never switch. Removes what Prepare and Finish have made.
  virtual client::Future<Done> Undo(SharedMoveWork work) = 0;
  // Only for a move within one host, without `keep_old`: gives the trash what Commit has set aside.
  virtual client::Future<Done> RemoveReplaced(SharedMoveWork work) = 0;
};

// The source's part, for every kind of move.
class MoveSender {
 public:
  virtual ~MoveSender() = default;

  // Unavailable while any container of the engine can write to the old copies.
  virtual client::Future<Done> CheckIdle(SharedMoveWork work) = 0;
};

}  // namespace keelson::agent
