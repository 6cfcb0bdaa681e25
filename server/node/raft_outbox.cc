#include "server/node/raft_outbox.h"

#include <utility>
#include <vector>

namespace keelson::server {
namespace {

// Stamps an answer with this member's own clock, so that the leader can return it (freshness.h).
void Stamp(raft::Message* message, uint64_t boot_nanos, uint64_t boot_id) {
  const raft::FreshnessStamp stamp{boot_nanos, boot_id};
  if (auto* append = std::get_if<raft::AppendResponse>(&message->body)) {
    append->stamp = stamp;
  } else if (auto* heartbeat = std::get_if<raft::HeartbeatResponse>(&message->body)) {
    heartbeat->stamp = stamp;
  }
}

}  // namespace

void RaftOutbox::SendRaft(std::vector<raft::Message> messages) {
  if (messages.empty()) return;
  SendAtOnce(held_.Pass(std::move(messages), context_.loop->Now()));
  // The timer is not cancelled with each dropped message: that would cost a system call.
  if (held_timer_ != 0 || held_.empty()) return;
  held_timer_ =
      context_.loop->After(HeldMessages::kLongest, lifetime_.IfAlive([this] { SendHeld(); }));
}

void RaftOutbox::SendHeld() {
  held_timer_ = 0;
  SendAtOnce(held_.TakeAll());
}

void RaftOutbox::SendAtOnce(std::vector<raft::Message> messages) {
  if (context_.peers.network() == nullptr || parts_.wal.repeat_waits()) return;
  for (raft::Message& message : messages) {
    Stamp(&message, context_.loop->BootNanos(), context_.boot_id);
    const raft::NodeId to = message.to;
    if (!IsCommitNotice(message)) context_.peers.FlushSoon();  // those leave behind the answers
    const bool append = std::holds_alternative<raft::AppendRequest>(message.body);
    if (!context_.peers.Send(to, std::move(message)) && append) parts_.core.PeerUnreachable(to);
  }
}

}  // namespace keelson::server
