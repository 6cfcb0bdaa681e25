#include <utility>

#include "absl/container/fixed_array.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "proto/keelson/peer.pb.h"
#include "raft/config_codec.h"
#include "server/peer/codec.h"

namespace keelson::server {
namespace {

using v1::PeerFrame;

void Put(const raft::EntryId& from, v1::PeerEntryId* to) {
  to->set_term(from.term.value());
  to->set_index(from.index.value());
}

void Put(const raft::ReadNonce& from, v1::PeerReadNonce* to) {
  to->set_term(from.term.value());
  to->set_boot_id(from.boot_id);
  to->set_counter(from.counter);
}

void Put(const raft::FreshnessStamp& from, v1::PeerStamp* to) {
  to->set_stamp(from.stamp);
  to->set_process_nonce(from.process_nonce);
}

void Put(const raft::FreshnessEcho& from, v1::PeerEcho* to) {
  Put(from.stamp, to->mutable_stamp());
  to->set_commit(from.commit.value());
}

void Put(const EntriesRequest& from, v1::PeerEntriesRequest* to) {
  to->set_boot_id(from.boot_id);
  to->set_first(from.first.value());
  Put(from.anchor, to->mutable_anchor());
}

// What follows the header.
struct Body {
  std::vector<std::shared_ptr<const std::string>> shared;
  size_t bytes = 0;

  void Share(std::shared_ptr<const std::string> payload) {
    if (payload == nullptr) return;
    bytes += payload->size();
    shared.push_back(std::move(payload));
  }
};

// Turns each kind of message into its part of the header and its body.
class Encoder {
 public:
  Encoder(PeerFrame& frame, Body& body) : frame_(frame), body_(body) {}

  void operator()(raft::Message& message) {
    frame_.set_from(message.from.value());
    frame_.set_to(message.to.value());
    frame_.set_term(message.term.value());
    frame_.set_incarnation(message.incarnation);
    std::visit(*this, message.body);
  }

  void operator()(const raft::VoteRequest& from) {
    auto* to = frame_.mutable_vote_request();
    to->set_pre(from.pre);
    to->set_transfer(from.transfer);
    Put(from.last, to->mutable_last());
  }

  void operator()(const raft::VoteResponse& from) {
    auto* to = frame_.mutable_vote_response();
    to->set_pre(from.pre);
    to->set_granted(from.granted);
  }

  void operator()(raft::AppendRequest& from) {
    auto* to = frame_.mutable_append_request();
    Put(from.prev, to->mutable_prev());
    to->set_commit(from.commit.value());
    if (!from.read.IsNone()) Put(from.read, to->mutable_read());
    if (!from.echo.stamp.IsNone()) Put(from.echo, to->mutable_echo());
    PutEntries(from, to);
  }

  void operator()(const EntriesRequest& from) { Put(from, frame_.mutable_entries_request()); }

  void operator()(EntriesResponse& from) {
    auto* to = frame_.mutable_entries_response();
    Put(from.request, to->mutable_request());
    to->set_outcome(static_cast<uint32_t>(from.outcome));
    Put(from.prev, to->mutable_entries()->mutable_prev());
    PutEntries(from, to->mutable_entries());
  }

  template <typename Message>
  void PutEntries(Message& from, v1::PeerAppendRequest* to) {
    const int count = static_cast<int>(from.entries.size());
    to->mutable_entry_term()->Reserve(count);
    to->mutable_entry_type()->Reserve(count);
    to->mutable_entry_checksum()->Reserve(count);
    to->mutable_entry_length()->Reserve(count);
    raft::Index expected = from.prev.index;
    for (raft::Entry& entry : from.entries) {
      expected = expected.Next();
      KEELSON_CHECK(entry.index == expected, "the entries of an append follow each other");
      to->add_entry_term(entry.term.value());
      to->add_entry_type(static_cast<uint32_t>(entry.type));
      to->add_entry_checksum(entry.checksum);
      to->add_entry_length(static_cast<uint32_t>(entry.bytes().size()));
      body_.Share(std::move(entry.payload));
    }
  }

  void operator()(const raft::AppendResponse& from) {
    auto* to = frame_.mutable_append_response();
    to->set_accepted(from.accepted);
    to->set_match(from.match.value());
    to->set_rejected(from.rejected.value());
    if (from.hint != raft::EntryId()) Put(from.hint, to->mutable_hint());
    if (!from.read.IsNone()) Put(from.read, to->mutable_read());
    if (!from.stamp.IsNone()) Put(from.stamp, to->mutable_stamp());
  }

  void operator()(const raft::Heartbeat& from) {
    auto* to = frame_.mutable_heartbeat();
    to->set_commit(from.commit.value());
    if (!from.read.IsNone()) Put(from.read, to->mutable_read());
    if (!from.echo.stamp.IsNone()) Put(from.echo, to->mutable_echo());
    to->set_needs_no_answer(!from.needs_answer);
  }

  void operator()(const raft::HeartbeatResponse& from) {
    auto* to = frame_.mutable_heartbeat_response();
    to->set_match(from.match.value());
    if (!from.read.IsNone()) Put(from.read, to->mutable_read());
    if (!from.stamp.IsNone()) Put(from.stamp, to->mutable_stamp());
  }

  void operator()(const raft::ReadIndexRequest& from) {
    Put(from.nonce, frame_.mutable_read_index_request()->mutable_nonce());
  }

  void operator()(const raft::ReadIndexResponse& from) {
    auto* to = frame_.mutable_read_index_response();
    Put(from.nonce, to->mutable_nonce());
    to->set_index(from.index.value());
  }

  void operator()(const raft::TimeoutNow&) { frame_.mutable_timeout_now(); }

  void operator()(const raft::SnapshotOffer& from) {
    auto* to = frame_.mutable_snapshot_offer();
    Put(from.meta.last, to->mutable_last());
    to->set_configuration(raft::EncodeConfiguration(from.meta.configuration));
    to->set_configuration_index(from.meta.configuration_index.value());
  }

  void operator()(ForwardProposal& from) {
    auto* to = frame_.mutable_forward_proposal();
    to->set_sequence(from.sequence);
    to->set_term(from.term.value());
    if (from.payload == nullptr) return;
    to->set_length(static_cast<uint32_t>(from.payload->size()));
    to->set_checksum(Crc32c(*from.payload));
    body_.Share(std::move(from.payload));
  }

  void operator()(const ForwardRefused& from) {
    auto* to = frame_.mutable_forward_refused();
    to->set_sequence(from.sequence);
    to->set_reason(static_cast<uint32_t>(from.reason));
    to->set_term(from.term.value());
  }

  void operator()(const LeaseQuestion& from) {
    auto* to = frame_.mutable_lease_question();
    to->set_sequence(from.sequence);
    to->set_kind(static_cast<uint32_t>(from.kind));
    to->set_lease(from.lease);
  }

  void operator()(const LeaseAnswer& from) {
    auto* to = frame_.mutable_lease_answer();
    to->set_sequence(from.sequence);
    to->set_outcome(static_cast<uint32_t>(from.outcome));
    to->set_ttl_seconds(from.ttl_seconds);
    to->set_granted_ttl_seconds(from.granted_ttl_seconds);
  }

  void operator()(const MemberQuestion& from) {
    auto* to = frame_.mutable_member_question();
    to->set_sequence(from.sequence);
    to->set_kind(static_cast<uint32_t>(from.change.kind));
    to->set_member(from.change.member.value());
    for (const std::string& url : from.change.peer_urls) to->add_peer_urls(url);
  }

  void operator()(const MemberAnswer& from) {
    auto* to = frame_.mutable_member_answer();
    to->set_sequence(from.sequence);
    to->set_outcome(static_cast<uint32_t>(from.outcome));
    to->set_member(from.member.value());
    Put(from.entry, to->mutable_entry());
  }

  void operator()(const StateQuestion& from) {
    auto* to = frame_.mutable_state_question();
    to->set_sequence(from.sequence);
    to->set_kind(static_cast<uint32_t>(from.piece.kind));
    to->set_revision(from.piece.revision);
    to->set_first_revision(from.piece.first_revision);
    to->set_begin(from.piece.begin);
    to->set_applied(from.applied.value());
    to->set_store_revision(from.revision);
    if (from.piece.end) to->set_end(*from.piece.end);
  }

  void operator()(const StateAnswer& from) {
    auto* to = frame_.mutable_state_answer();
    to->set_sequence(from.sequence);
    to->set_outcome(static_cast<uint32_t>(from.outcome));
    to->set_hash(from.hash);
    to->set_compacted(from.compacted);
  }

  void operator()(const AppliedPoll& from) {
    auto* to = frame_.mutable_applied_poll();
    to->set_sequence(from.sequence);
    to->set_is_answer(from.is_answer);
    to->set_applied(from.applied.value());
    to->set_term(from.term.value());
    for (const raft::NodeId member : from.uninformed) to->add_uninformed(member.value());
  }
  void operator()(const BusyReport& from) {
    frame_.mutable_busy_report()->set_index(from.index.value());
  }

  void operator()(const ClockReport& from) {
    frame_.mutable_clock_report()->set_wall_ms(from.wall_ms);
  }

  void operator()(const RepairMessage& from) {
    auto* to = frame_.mutable_repair();
    to->set_kind(static_cast<uint32_t>(from.kind));
    to->set_at_least(from.at_least.value());
    to->set_last(from.last.value());
  }

  void operator()(SnapshotChunk& from) {
    auto* to = frame_.mutable_snapshot_chunk();
    to->set_stream(from.stream);
    Put(from.snapshot, to->mutable_snapshot());
    to->set_term(from.term.value());
    to->set_manifest(std::move(from.manifest));
    to->set_file(from.file);
    to->set_offset(from.offset);
    to->set_last(from.last);
    to->set_repair(from.repair);
    to->set_length(static_cast<uint32_t>(from.data.size()));
    to->set_checksum(Crc32c(from.data));
    body_.Share(std::make_shared<const std::string>(std::move(from.data)));
  }

  void operator()(SnapshotChunkAck& from) {
    auto* to = frame_.mutable_snapshot_chunk_ack();
    to->set_stream(from.stream);
    to->set_received_bytes(from.received_bytes);
    to->set_state(static_cast<uint32_t>(from.state));
    to->set_reason(std::move(from.reason));
  }

 private:
  PeerFrame& frame_;
  Body& body_;
};

// REQUIRES: `header_bytes` is what ByteSizeLong of `frame` told last.
void AppendHeader(const PeerFrame& frame, size_t header_bytes, size_t body_bytes,
                  OutputQueue& out) {
  absl::FixedArray<char> bytes(kFrameHeadBytes + header_bytes);
  char* const head = bytes.data();
  char* const header = head + kFrameHeadBytes;
  PutLittle(static_cast<uint32_t>(header_bytes), head);
  PutLittle(static_cast<uint32_t>(body_bytes), head + 4);
  frame.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(header));
  const uint32_t lengths_crc = Crc32c(std::string_view(head, 8));
  PutLittle(Crc32c(std::string_view(header, header_bytes), lengths_crc), head + 8);
  out.Append({head, bytes.size()});
}

}  // namespace

bool EncodeFrame(PeerMessage message, OutputQueue& out) {
  PeerFrame frame;
  Body body;
  std::visit(Encoder(frame, body), message);
  const size_t header_bytes = frame.ByteSizeLong();
  if (header_bytes > kMaxHeaderBytes || body.bytes > kMaxBodyBytes) return false;
  AppendHeader(frame, header_bytes, body.bytes, out);
  for (const auto& payload : body.shared) out.AppendShared(payload, 0, payload->size());
  return true;
}

void EncodeProbe(const PeerProbe& probe, OutputQueue& out) {
  PeerFrame frame;
  frame.mutable_probe()->set_sequence(probe.sequence);
  frame.mutable_probe()->set_answer(probe.answer);
  AppendHeader(frame, frame.ByteSizeLong(), 0, out);
}

}  // namespace keelson::server
