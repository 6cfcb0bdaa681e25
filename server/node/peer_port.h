// A node's access to the network, which it has only after its start, and in some tests never.
#pragma once

#include <map>
#include <utility>

#include "server/seams/peer_network.h"

namespace keelson::server {

// Loop thread only.
class PeerPort {
 public:
  void Attach(PeerNetwork* network) { network_ = network; }
  PeerNetwork* network() const { return network_; }
  bool Connected(raft::NodeId peer, PeerChannel channel) const {
    return network_ != nullptr && network_->Connected(peer, channel);
  }

  // The message may leave after the responses of this turn. Returns whether the network took it.
  bool Send(raft::NodeId to, PeerMessage message);
  // The message leaves before them.
  bool SendSoon(raft::NodeId to, PeerMessage message) {
    const bool sent = Send(to, std::move(message));
    if (sent) FlushSoon();
    return sent;
  }

  // The highest index that a message of this process may have let `peer` apply.
  raft::Index CommitSentTo(raft::NodeId peer) const;

  void FlushSoon() { flush_due_ = true; }
  void FlushIfDue() {
    if (flush_due_) Flush();
  }
  void Flush() {
    flush_due_ = false;
    if (network_ != nullptr) network_->Flush();
  }

 private:
  PeerNetwork* network_ = nullptr;
  bool flush_due_ = false;
  std::map<raft::NodeId, raft::Index> commit_sent_;
};

}  // namespace keelson::server
