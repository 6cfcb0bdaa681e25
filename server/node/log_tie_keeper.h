// Keeps the record of the log in the identity file (LogTie) current while the log grows.
#pragma once

#include <memory>

#include "raft/core.h"
#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "server/seams/beside.h"
#include "storage/wal/wal.h"

namespace keelson::server {

// Writes the record for the first time. Call it before the member votes or acknowledges anything.
// Blocks.
absl::Status TieLog(NodeContext& context, const storage::Wal& wal, const Machine& machine,
                    const raft::Core& core);

// Loop thread only.
class LogTieKeeper {
 public:
  struct Parts {  // They outlive it.
    storage::Wal& wal;
    raft::Core& core;
    const std::unique_ptr<Machine>& machine;
  };
  LogTieKeeper(NodeContext& context, const Parts& parts) : context_(context), parts_(parts) {}

  void NoteLogLater();

 private:
  void NoteLog();

  NodeContext& context_;
  const Parts parts_;
  Lifetime lifetime_;
};

}  // namespace keelson::server
