// Carries out this host's part of moves with rsync and the real engine.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "cluster/agent/host.h"
#include "cluster/kvagent/incoming_copy.h"

namespace keelson::agent {

// Loop thread only, unless stated otherwise. It lives as long as the process.
class MoveAgent final : public MoveSender, public MoveReceiver {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Workers& workers;
    const engine::Docker& docker;
    Host& host;
    api::HostClient& hosts;
  };

  MoveAgent(const Parts& parts, const std::string& data_directory, std::string run_directory);

  void Start() { scope_.Spawn(ProbeRsync()); }
  // As api::TreeLookup. Any other thread.
  absl::StatusOr<engine::Volume> FindTree(const std::string& caller, const api::MovedTree& tree);

  client::Future<Done> CheckIdle(SharedMoveWork work) override;

  client::Future<Done> Check(SharedMoveWork work) override;
  client::Future<Done> Prepare(SharedMoveWork work) override;
  client::Future<Done> Finish(SharedMoveWork work) override;
  client::Future<Done> Commit(SharedMoveWork work) override;
  client::Future<Done> Undo(SharedMoveWork work) override;
  client::Future<Done> RemoveReplaced(SharedMoveWork work) override;

 private:
  enum class Then { kKeep, kForget };

  Background ProbeRsync();
  client::Future<Done> Run(SharedMoveWork work, absl::Status (IncomingCopy::*step)(), Then then);

  const Parts parts_;
  const VolumeDisk disk_;
  const std::string data_directory_;
  const std::string run_directory_;
  std::map<std::string, std::shared_ptr<IncomingCopy>> incoming_;  // By move.
  Scope scope_;
};

}  // namespace keelson::agent
