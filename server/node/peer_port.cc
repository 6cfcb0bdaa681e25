#include "server/node/peer_port.h"

#include <algorithm>
#include <variant>

namespace keelson::server {
namespace {

raft::Index CommitIn(const PeerMessage& message) {
  const auto* const of_raft = std::get_if<raft::Message>(&message);
  if (of_raft == nullptr) return {};
  if (const auto* append = std::get_if<raft::AppendRequest>(&of_raft->body)) {
    return std::min(append->commit,
                    append->entries.empty() ? append->prev.index : append->entries.back().index);
  }
  if (const auto* heartbeat = std::get_if<raft::Heartbeat>(&of_raft->body))
    return heartbeat->commit;
  if (const auto* offer = std::get_if<raft::SnapshotOffer>(&of_raft->body))
    return offer->meta.last.index;
  return {};
}

}  // namespace

bool PeerPort::Send(raft::NodeId to, PeerMessage message) {
  const raft::Index commit = CommitIn(message);
  if (network_ == nullptr || !network_->Send(to, std::move(message))) return false;
  if (commit > CommitSentTo(to)) commit_sent_[to] = commit;
  return true;
}

raft::Index PeerPort::CommitSentTo(raft::NodeId peer) const {
  const auto found = commit_sent_.find(peer);
  return found == commit_sent_.end() ? raft::Index() : found->second;
}

}  // namespace keelson::server
