// This host's moves, as their source or their target (MOVES.md).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cluster/agent/volumes/move_run.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class Moves {
 public:
  // Loads the journal at `path`.
  Moves(MoveContext context, engine::Workers& workers, Disk& disk, const std::string& path);

  // Call these before the host starts. The arguments outlive this object.
  void SetSender(MoveSender* sender) { context_.sender = sender; }
  void SetReceiver(model::Move::Kind kind, MoveReceiver* receiver) {
    context_.receivers[kind] = receiver;
  }

  // Call it when the view has changed.
  void Reconcile();

  bool is_idle() const { return journal_.moves.empty(); }

  // Whether a move keeps containers off this host's copy of `volume`.
  bool Blocks(const std::string& volume) const;
  // Yields once none does. Fails after some seconds.
  client::Future<Done> AwaitUsable(std::string volume);

  // Returns the record of `volume` if the host `caller` may read it for the move `id`.
  enum class Pass { kLive, kLast };
  absl::StatusOr<model::Volume> AuthorizeRead(const std::string& id, const std::string& caller,
                                              const std::string& volume, Pass pass) const;

 private:
  void Load(const std::string& path);
  Background Run(std::string id);
  Background Tick();

  MoveContext context_;
  MoveJournal journal_;
  SavedFile file_;
  std::map<std::string, MoveRun> runs_;
  bool ticking_ = false;
  Scope scope_;
};

}  // namespace keelson::agent
