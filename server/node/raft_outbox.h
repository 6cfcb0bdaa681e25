// Sends the core's messages, and delays those that will probably be needless (held_messages.h).
#pragma once

#include <vector>

#include "raft/core.h"
#include "server/node/held_messages.h"
#include "server/node/node_context.h"
#include "server/seams/beside.h"
#include "storage/wal/wal.h"

namespace keelson::server {

// Loop thread only.
class RaftOutbox {
 public:
  struct Parts {  // They outlive it.
    storage::Wal& wal;
    raft::Core& core;
  };
  RaftOutbox(NodeContext& context, const Parts& parts) : context_(context), parts_(parts) {}

  void SendRaft(std::vector<raft::Message> messages);
  void RoundConfirmed() { held_.RoundConfirmed(); }
  void ClientsWaitAt(raft::NodeId peer) { held_.ClientsWaitAt(peer, context_.loop->Now()); }
  void Stop() const { context_.loop->Cancel(held_timer_); }

 private:
  void SendHeld();
  void SendAtOnce(std::vector<raft::Message> messages);

  NodeContext& context_;
  const Parts parts_;
  HeldMessages held_;
  Loop::TimerId held_timer_ = 0;
  Lifetime lifetime_;
};

}  // namespace keelson::server
