// Puts fetched volumes into use, as the last part of a restore.
//
// Prepare moves the new data to the place of SetAsideName, which is on the volume's file system.
// Commit exchanges the two directories, so that the former data is then at that place. A note with
// the inode of the new data tells a repeated Commit whether the exchange has happened.
#pragma once

#include "cluster/agent/volumes/move_seams.h"
#include "cluster/agent/volumes/trash.h"
#include "cluster/drivers/engine/blocking_link.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::backup {

class RestoreReceiver final : public agent::MoveReceiver {
 public:
  struct Parts {  // the references outlive it
    engine::Workers& workers;
    const engine::BlockingLink& docker;
    agent::Disk& disk;
    agent::Trees& trees;
    agent::Trash& trash;
    std::string data_directory = {};
  };

  // Construct it before the agent fetches anything.
  explicit RestoreReceiver(Parts parts);

  client::Future<client::Done> Check(agent::SharedMoveWork work) override;
  client::Future<client::Done> Prepare(agent::SharedMoveWork work) override;
  client::Future<client::Done> Finish(agent::SharedMoveWork work) override;
  client::Future<client::Done> Commit(agent::SharedMoveWork work) override;
  client::Future<client::Done> Undo(agent::SharedMoveWork work) override;
  client::Future<client::Done> RemoveReplaced(agent::SharedMoveWork work) override;

 private:
  class Placement;
  client::Future<client::Done> ForEachVolume(agent::SharedMoveWork work,
                                             absl::Status (Placement::*step)() const);

  const Parts parts_;
  // The runs whose files an earlier agent has fetched. Nothing has synced those, so a power loss
  // may have damaged them.
  const std::vector<std::string> earlier_runs_;
};

}  // namespace keelson::backup
