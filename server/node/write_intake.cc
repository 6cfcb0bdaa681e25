#include "server/node/write_intake.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/keelson/entry.pb.h"
#include "raft/refusal.h"
#include "server/access/auth_errors.h"
#include "server/apply/errors.h"
#include "server/apply/request_errors.h"
#include "server/node/log_caller.h"
#include "server/node/zookeeper_prefix.h"
#include "server/watch/wire.h"

namespace keelson::server {
namespace {

// "" where nobody is to be told: authentication is off.
std::string EncodeCaller(const Caller* asked_by) {
  v1::Caller caller;
  if (asked_by == nullptr) {
    caller.set_member(true);
    return caller.SerializeAsString();
  }
  if (!asked_by->IsSomebody() && asked_by->certificate.empty()) return {};
  caller.set_certificate(asked_by->certificate);
  caller.set_user(asked_by->user);
  caller.set_revision(asked_by->revision);
  caller.set_identity(asked_by->identity);
  caller.set_role(asked_by->role);
  return caller.SerializeAsString();
}

void AppendMessage(uint32_t field, const google::protobuf::Message& message, std::string* out) {
  wire::AppendLength(field, message.ByteSizeLong(), out);
  message.AppendToString(out);
}

// What members say of themselves must get through under load; there is little of it.
bool IsOfClients(WriteKind kind) {
  return kind != WriteKind::kAlarm && kind != WriteKind::kMemberAttributes &&
         kind != WriteKind::kClusterVersion;
}

// Apply decides the same. This keeps the writes of misdirected clients out of the log.
bool NeedsPrimary(WriteKind kind) {
  return IsOfClients(kind) && kind != WriteKind::kFollow && kind != WriteKind::kLogin;
}

}  // namespace

absl::Status WriteIntake::Check(WriteKind kind, std::string_view request,
                                const Asker& asker) const {
  absl::Status refusal;
  if (context_.stopped) {
    refusal = errors::Stopped();
  } else if (parts_.feed.detached()) {
    refusal = errors::Corrupt();
  } else if (request.size() > context_.options.max_request_bytes) {
    refusal = errors::RequestTooLarge();
  } else if (asker.id != nullptr && parts_.machine->facts().version() < kRequestIdVersion) {
    refusal = errors::NoRequestIdsYet();
  } else if (kind == WriteKind::kAuthChange && parts_.machine->facts().version() < kAuthVersion) {
    refusal = errors::NoUsersYet();
  } else if ((kind == WriteKind::kZooKeeper || kind == WriteKind::kV2Write) &&
             parts_.machine->facts().version() < kProtocolsVersion) {
    refusal = errors::NotAllUpgraded();
  } else if (kind == WriteKind::kFollow && parts_.machine->facts().version() < kFollowVersion) {
    refusal = absl::FailedPreconditionError(
        "keelson: a cluster can follow or be fenced only after `kvctl upgrade --finalize`");
  } else if (NeedsPrimary(kind) && !parts_.machine->facts().follow().is_primary()) {
    refusal = errors::NotPrimary();
  } else if (context_.options.serves_zookeeper && PutsBelowZooKeeperPrefix(kind, request) &&
             IsZooKeeperPrefixEmpty(*parts_.machine->store().View())) {
    refusal = absl::PermissionDeniedError(
        "keelson: the keys below /zookeeper/ are reserved for ZooKeeper's tree, which only a "
        "ZooKeeper client can change");
  } else if (IsOfClients(kind) && !MayWait(kind, request.size())) {
    refusal = errors::TooManyRequests();
  }
  return refusal;
}

void WriteIntake::Write(WriteKind kind, std::string_view request, Node::WriteDone done,
                        const Asker& asker) {
  if (const absl::Status refusal = Check(kind, request, asker); !refusal.ok()) {
    ApplyResult result;
    result.status = refusal;
    return done(std::move(result));
  }
  if (MayShareEntry(kind, request, asker)) {
    if (!group_.HasRoomFor(*asker.caller, request)) CloseGroup();
    return group_.Add(*asker.caller, request, std::move(done));
  }
  CloseGroup();  // Writes enter the log in the order of their arrival.
  const uint64_t sequence = parts_.proposals.NextSequence();
  parts_.proposals.Add(sequence, EncodeEntry(sequence, kind, request, asker), std::move(done),
                       context_.loop->Now(), /*urgent=*/!IsOfClients(kind));
}

bool WriteIntake::MayShareEntry(WriteKind kind, std::string_view request,
                                const Asker& asker) const {
  return kind == WriteKind::kPut && asker.caller != nullptr && asker.id == nullptr &&
         parts_.machine->facts().version() >= kPutGroupsVersion &&
         group_.Admits(*asker.caller, request);
}

void WriteIntake::CloseGroup() {
  const size_t puts = group_.size();
  if (puts == 0) return;
  const uint64_t sequence = parts_.proposals.NextSequence();
  auto payload = EncodeHead(sequence, {.caller = &group_.caller()}, group_.fields().size());
  payload->append(group_.fields());
  parts_.proposals.Add(sequence, std::move(payload), group_.TakeDone(), context_.loop->Now(),
                       /*urgent=*/false, puts);
}

void WriteIntake::SendWrites() {
  Proposals::Round round(&parts_.proposals, context_.loop->Now());
  while (round.Next()) round.Tell(SendProposal(round.sequence(), round.payload()));
}

void WriteIntake::OnForward(raft::NodeId from, const ForwardProposal& forward) {
  const auto refuse = [&](ForwardRefused::Reason reason) {
    context_.peers.Send(from, ForwardRefused{forward.sequence, reason, forward.term});
  };
  if (!forward.term.IsNone() && forward.term != parts_.core.term()) {
    return refuse(ForwardRefused::Reason::kNotLeader);
  }
  parts_.outbox.ClientsWaitAt(from);
  const auto proposed = ProposeWithTime(forward.payload);
  if (proposed.ok()) return;
  const auto refusal = raft::RefusalOf(proposed.status());
  if (refusal == raft::Refusal::kTransferring) return refuse(ForwardRefused::Reason::kTransferring);
  if (refusal == raft::Refusal::kNotLeader) return refuse(ForwardRefused::Reason::kNotLeader);
  refuse(ForwardRefused::Reason::kOverloaded);
}

bool WriteIntake::ProposeExpiry(const std::vector<int64_t>& ids) {
  if (!parts_.core.IsLeader()) return false;
  v1::LeaseExpire expire;
  for (const int64_t id : ids) expire.add_id(id);
  const auto payload = EncodeEntry(0, WriteKind::kLeaseExpire, expire.SerializeAsString());
  return ProposeWithTime(payload).ok();
}

bool WriteIntake::ProposeCheckpoints(const std::vector<LeaseCheckpoint>& checkpoints) {
  if (!parts_.core.IsLeader()) return false;
  v1::LeaseCheckpoint message;
  for (const LeaseCheckpoint& checkpoint : checkpoints) {
    auto* lease = message.add_lease();
    lease->set_id(checkpoint.id);
    lease->set_remaining_ttl(checkpoint.remaining);
    ++(checkpoint.remaining > 0 ? context_.counters.leases_checkpointed
                                : context_.counters.checkpoints_cleared);
  }
  const auto payload = EncodeEntry(0, WriteKind::kLeaseCheckpoint, message.SerializeAsString());
  return ProposeWithTime(payload).ok();
}

void WriteIntake::TellIfSlowedDown(Instant now) {
  constexpr Duration kInterval = std::chrono::seconds(10);
  if (!parts_.proposals.has_held_back() || !parts_.space.StoreIsSlow()) return;
  if (slowed_told_ && now - *slowed_told_ < kInterval) return;
  slowed_told_ = now;
  context_.logger->Warn(
      kNodeCaller, "large writes are slowed down: they arrive faster than the disk can store them",
      {{"unflushed-bytes", parts_.keeper.unwritten_bytes()},
       {"waiting-writes", uint64_t{parts_.proposals.size()}},
       {"waiting-bytes", uint64_t{parts_.proposals.bytes()}}});
}

// The bytes of a LogEntry: the ids, then the request as field `kind`, as it came.
std::shared_ptr<const std::string> WriteIntake::EncodeEntry(uint64_t sequence, WriteKind kind,
                                                            std::string_view request,
                                                            const Asker& asker) const {
  auto payload = EncodeHead(sequence, asker, request.size());
  wire::AppendBytes(static_cast<uint32_t>(kind), request, payload.get());
  return payload;
}

std::shared_ptr<std::string> WriteIntake::EncodeHead(uint64_t sequence, const Asker& asker,
                                                     size_t request_bytes) const {
  v1::ProposalId id;
  id.set_member(context_.identity.member.value());
  id.set_boot(context_.boot_id);
  id.set_sequence(sequence);
  auto payload = std::make_shared<std::string>();
  const RequestId* const name = asker.id;
  const std::string caller = EncodeCaller(asker.caller);
  payload->reserve(request_bytes + 56 + caller.size() +
                   (name == nullptr ? 0 : name->text.size() + 32));
  // If the leader appends the entry in this turn, it need not copy it to add the time.
  if (parts_.core.IsLeader()) payload->append(parts_.cluster_clock.EncodedNow());
  AppendMessage(v1::LogEntry::kIdFieldNumber, id, payload.get());
  if (name != nullptr) {
    v1::RequestId named;
    named.set_id(name->text);
    named.set_position(name->position);
    named.set_digest(name->digest);
    AppendMessage(v1::LogEntry::kRequestIdFieldNumber, named, payload.get());
  }
  if (!caller.empty()) wire::AppendBytes(v1::LogEntry::kCallerFieldNumber, caller, payload.get());
  return payload;
}

bool WriteIntake::MayWait(WriteKind kind, size_t bytes) const {
  if (parts_.proposals.size() + group_.size() >= context_.options.max_pending_writes) return false;
  // What gives room back is never refused for want of room.
  if (kind == WriteKind::kDeleteRange || kind == WriteKind::kCompact) return true;
  return context_.write_limits.MayWait(bytes, parts_.proposals.bytes());
}

// Whether a write may go to the log, or to the leader, now.
bool WriteIntake::Admits(uint64_t sequence, size_t bytes) const {
  const bool admits = context_.write_limits.MaySend(bytes, parts_.proposals.sent()) &&
                      !(context_.write_limits.IsLarge(bytes) && parts_.space.StoreIsSlow());
  return admits || parts_.proposals.IsUrgent(sequence);
}

Proposals::Attempt WriteIntake::SendProposal(uint64_t sequence, const Proposals::Payload& payload) {
  Proposals::Attempt attempt;
  const raft::NodeId leader = parts_.core.leader();
  if (leader.IsNone()) return attempt;
  if (!Admits(sequence, payload->size())) {
    attempt.sent = Proposals::Sent::kHeldBack;
    return attempt;
  }
  if (parts_.core.IsLeader()) return AppendProposal(payload);
  if (context_.peers.network() == nullptr) return attempt;
  // Older versions don't look at the term, and may append it in another one.
  const bool looked_at = parts_.machine->facts().version() >= kForwardTermVersion;
  if (looked_at) attempt.term = parts_.core.term();
  if (context_.peers.SendSoon(leader, ForwardProposal{sequence, payload, attempt.term})) {
    attempt.sent = Proposals::Sent::kForwarded;
    attempt.leader = leader;
  }
  return attempt;
}

Proposals::Attempt WriteIntake::AppendProposal(const Proposals::Payload& payload) {
  Proposals::Attempt attempt;
  const auto proposed = ProposeWithTime(payload);
  if (proposed.ok()) {
    attempt.sent = Proposals::Sent::kAppended;
    attempt.id = *proposed;
    return attempt;
  }
  const auto refusal = raft::RefusalOf(proposed.status());
  if (refusal == raft::Refusal::kTooManyUncommitted) {
    attempt.sent = Proposals::Sent::kHeldBack;
  } else if (refusal == raft::Refusal::kTooLarge) {
    attempt.sent = Proposals::Sent::kRefused;
    attempt.refusal = errors::RequestTooLarge();
  }
  return attempt;
}

absl::StatusOr<raft::EntryId> WriteIntake::ProposeWithTime(Proposals::Payload payload) {
  payload = WithEntryTime(std::move(payload), parts_.cluster_clock.EncodedNow());
  auto proposed = parts_.core.Propose(payload);
  if (proposed.ok()) parts_.leases.OnAppended(proposed->index, *payload);
  return proposed;
}

}  // namespace keelson::server
