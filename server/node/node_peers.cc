// Passes the messages of other members to the parts that handle them.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/node/node_impl.h"

namespace keelson::server {
namespace {

// Terms never fall along a log, so one entry of the sender's log up to `applied` is enough to tell.
bool Contradicts(const raft::AppendRequest& append, raft::EntryId applied) {
  if (append.prev.index > applied.index) return false;
  const size_t count = std::min<uint64_t>(append.entries.size(), applied.index - append.prev.index);
  const raft::EntryId id = count == 0 ? append.prev : append.entries[count - 1].id();
  return id.index == applied.index ? id.term != applied.term : id.term > applied.term;
}

}  // namespace

void Node::Impl::OnMessage(raft::NodeId from, PeerMessage message) {
  if (context.stopped || log_repair->OnMessage(from, message)) return;
  if (repair->damaged()) repair->OnConnected(from);
  if (auto* raft_message = std::get_if<raft::Message>(&message)) {
    if (std::holds_alternative<raft::SnapshotOffer>(raft_message->body)) {
      return snapshot_receiver->OnOffer(from, std::move(*raft_message));
    }
    heartbeat_came_ =
        heartbeat_came_ || std::holds_alternative<raft::Heartbeat>(raft_message->body);
    NoticeRollback(*raft_message);
    if (!context.stopped) core->Step(from, std::move(*raft_message));
  } else if (auto* forward = std::get_if<ForwardProposal>(&message)) {
    writes->OnForward(from, *forward);
  } else if (auto* refused = std::get_if<ForwardRefused>(&message)) {
    if (refused->term == ForwardProposal::kProbeTerm) return forward_probe->OnRefusal(from);
    const bool overloaded = refused->reason == ForwardRefused::Reason::kOverloaded;
    proposals->Refused(refused->sequence, refused->term,
                       overloaded ? absl::ResourceExhaustedError("etcdserver: too many requests")
                                  : absl::OkStatus());
  } else if (auto* question = std::get_if<LeaseQuestion>(&message)) {
    leases->OnQuestion(from, *question);
  } else if (auto* answer = std::get_if<LeaseAnswer>(&message)) {
    leases->OnAnswer(*answer);
  } else if (auto* change = std::get_if<MemberQuestion>(&message)) {
    membership->OnQuestion(from, *change);
  } else if (auto* outcome = std::get_if<MemberAnswer>(&message)) {
    membership->OnAnswer(*outcome);
  } else if (auto* asked = std::get_if<StateQuestion>(&message)) {
    if (repair->damaged() || feed->detached()) {
      context.peers.Send(from, StateAnswer{asked->sequence, StateAnswer::Outcome::kCannot});
    } else {
      state_check->OnQuestion(from, std::move(*asked));
    }
  } else if (auto* said = std::get_if<StateAnswer>(&message)) {
    state_check->OnAnswer(from, *said);
    repair->OnAnswer(from, *said);
  } else if (auto* poll = std::get_if<AppliedPoll>(&message)) {
    early_reads->OnMessage(from, *poll);
  } else if (auto* work = std::get_if<BusyReport>(&message)) {
    busy->OnReport(from, *work);
  } else if (auto* report = std::get_if<ClockReport>(&message)) {
    cluster_clock.OnReport(from, report->wall_ms);
  } else if (auto* about_repair = std::get_if<RepairMessage>(&message)) {
    health->OnRepairMessage(from, *about_repair);
  } else if (auto* chunk = std::get_if<SnapshotChunk>(&message)) {
    OnSnapshotChunk(from, std::move(*chunk));
  } else if (auto* ack = std::get_if<SnapshotChunkAck>(&message)) {
    snapshot_sender->OnAck(from, *ack);
    repair_sender->OnAck(from, *ack);
  }
}

void Node::Impl::OnClosed(raft::NodeId peer) {
  if (context.stopped) return;
  core->PeerUnreachable(peer);
  core->ConnectionClosed(peer);
  proposals->ConnectionLost(peer);
  snapshot_sender->OnClosed(peer);
  repair_sender->OnClosed(peer);
  repair->OnMessage(peer, RepairMessage{RepairMessage::Kind::kRefused});
}

void Node::Impl::OnSnapshotChunk(raft::NodeId from, SnapshotChunk chunk) {
  if (repair->TakesChunk(chunk)) return snapshot_receiver->OnChunk(from, std::move(chunk));
  context.peers.Send(from, SnapshotChunkAck{chunk.stream, 0, SnapshotChunkAck::State::kRefused,
                                            "the member does not need this state now"});
}

// Returns whether the repair has taken the generation.
bool Node::Impl::OnRepairOffer(const raft::SnapshotMeta& meta, uint64_t generation) {
  if (core->LearnConfiguration(meta)) roster->TellPeers();
  return repair->OnReceived(generation);
}

// Neither case can happen unless a member runs on an older copy of its whole directory.
void Node::Impl::NoticeRollback(const raft::Message& message) {
  if (message.term < core->term()) return;
  if (const auto* heartbeat = std::get_if<raft::Heartbeat>(&message.body)) {
    // A heartbeat commits only entries that this member has acknowledged.
    if (heartbeat->commit > core->last().index && message.term == core->term()) {
      log_repair->OnAcknowledgedEntriesLost(heartbeat->commit);
    }
  }
  const auto* append = std::get_if<raft::AppendRequest>(&message.body);
  if (append == nullptr || !Contradicts(*append, machine->store().applied())) return;
  context.fatal(absl::DataLossError(absl::StrCat(
      "the leader ", Hex(message.from.value()),
      " lacks committed entries that this member holds, up to entry ", machine->applied().value(),
      ": another member runs on an older copy of its data. Keep --data-dir ",
      context.options.data_dir,
      ", which may be the only copy of these writes. To keep them, stop all members and "
      "start this one with --force-new-cluster; to give them up, replace it (kvctl member "
      "replace)")));
}

}  // namespace keelson::server
