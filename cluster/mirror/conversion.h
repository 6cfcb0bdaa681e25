// Receives the moves that put volumes into a mirror, or take them out of it, within this host.
//
// A plain copy that is not the valid one lies in keelson-converted/MOVE/NAME, in the directory of
// the engine or of the agent, so that one rename puts it into use or sets it aside.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "cluster/agent/volumes/move_seams.h"
#include "cluster/drivers/engine/blocking_link.h"
#include "cluster/mirror/mirror_agent.h"

namespace keelson::mirror {

// Loop thread only.
class ConversionReceiver final : public agent::MoveReceiver {
 public:
  // All outlive it.
  ConversionReceiver(MirrorAgent& mirrors, const engine::BlockingLink& docker, agent::Trees& trees)
      : context_(mirrors.context()), volumes_(mirrors.volumes()), docker_(docker), trees_(trees) {}

  Future<Done> Check(agent::SharedMoveWork work) override;
  Future<Done> Prepare(agent::SharedMoveWork work) override;
  Future<Done> Finish(agent::SharedMoveWork work) override;
  Future<Done> Commit(agent::SharedMoveWork work) override;
  Future<Done> Undo(agent::SharedMoveWork work) override;
  Future<Done> RemoveReplaced(agent::SharedMoveWork work) override;

 private:
  class Files;

  Future<Done> Run(const agent::SharedMoveWork& work, absl::Status (Files::*step)());
  absl::StatusOr<Replica*> MountedMirrorOf(const agent::MoveWork& work) const;
  Future<Done> RemoveFromMirror(agent::SharedMoveWork work, agent::Trash::Taker take);

  const Context& context_;
  MirroredVolumes& volumes_;
  const engine::BlockingLink& docker_;
  agent::Trees& trees_;
  std::map<std::string, std::shared_ptr<Files>> files_;  // By move, between its steps.
};

}  // namespace keelson::mirror
