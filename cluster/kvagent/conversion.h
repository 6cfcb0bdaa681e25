// Receives the moves that put volumes into a mirror, or take them out of it, within this host.
//
// A plain copy that is not the valid one lies in keelson-converted/MOVE/NAME, in the directory of
// the engine or of the agent, so that one rename puts it into use or sets it aside.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "cluster/agent/move_seams.h"
#include "cluster/engine/docker.h"
#include "cluster/mirror/mirror_agent.h"

namespace keelson::agent {

// Loop thread only.
class ConversionReceiver final : public MoveReceiver {
 public:
  // Both outlive it.
  ConversionReceiver(mirror::MirrorAgent& mirrors, const engine::Docker& docker)
      : context_(mirrors.context()), volumes_(mirrors.volumes()), docker_(docker) {}

  client::Future<Done> Check(SharedMoveWork work) override;
  client::Future<Done> Prepare(SharedMoveWork work) override;
  client::Future<Done> Finish(SharedMoveWork work) override;
  client::Future<Done> Commit(SharedMoveWork work) override;
  client::Future<Done> Undo(SharedMoveWork work) override;
  client::Future<Done> RemoveReplaced(SharedMoveWork work) override;

 private:
  class Files;

  client::Future<Done> Run(const SharedMoveWork& work, absl::Status (Files::*step)());
  absl::StatusOr<mirror::Replica*> MountedMirrorOf(const MoveWork& work) const;
  client::Future<Done> RemoveFromMirror(SharedMoveWork work);

  const mirror::Context& context_;
  mirror::MirroredVolumes& volumes_;
  const engine::Docker& docker_;
  std::map<std::string, std::shared_ptr<Files>> files_;  // By move, between its steps.
};

}  // namespace keelson::agent
