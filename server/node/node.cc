#include "server/node/node.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/view.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/entry.pb.h"
#include "raft/refusal.h"
#include "server/access/auth_errors.h"
#include "server/apply/errors.h"
#include "server/apply/request_errors.h"
#include "server/node/mutants.h"
#include "server/node/node_impl.h"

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

// What members say of themselves must get through under load; there is little of it.
bool IsOfClients(WriteKind kind) {
  return kind != WriteKind::kAlarm && kind != WriteKind::kMemberAttributes &&
         kind != WriteKind::kClusterVersion;
}

}  // namespace

Node::Impl::Impl(const NodeOptions& o, NodeSeams s, Events e)
    : options(o),
      write_limits(WriteLimits::For(o.append_window_bytes, o.flush_after_bytes)),
      seams(std::move(s)),
      events(std::move(e)),
      slow_log(seams.logger, options.slow_apply) {}

Node::Impl::~Impl() = default;

void Node::Impl::Start(PeerNetwork* peer_network) {
  KEELSON_CHECK(!started_, "a node starts once");
  network = peer_network;
  started_ = true;
  leaderless_since_ = seams.loop->Now();
  PeerNetwork::Events network_events;
  network_events.on_message = [this](raft::NodeId from, PeerMessage message) {
    OnMessage(from, std::move(message));
  };
  network_events.on_connected = [this](const PeerHello& peer) {
    state_check->OnConnected();
    cluster_clock.ReportSoon();
    repair->OnConnected(peer.id);
  };
  network_events.on_closed = [this](raft::NodeId peer) { OnClosed(peer); };
  network_events.admit = [this](const PeerHello& peer) { return Admit(peer); };
  network_events.members = [this] { return KnownMembers(); };
  network_events.on_refused = [this](const PeerFault& fault) { OnRefused(fault); };
  if (network != nullptr) network->SetEvents(std::move(network_events));
  tick_timer_ = seams.loop->After(options.heartbeat, [this] { Tick(); });
  OnFactsChanged();
  TellReadyIfDue();
  EndTurn();
}

void Node::Impl::TellReadyIfDue() {
  if (told_ready_ || Detached() || machine->applied() < ready_at_) return;
  caught_up_ = true;
  // Clients find a member by what the cluster tells of it.
  if (machine->facts().FindMember(identity.member.value()) == nullptr)
    return own_entries->Publish();
  told_ready_ = true;
  if (events.on_ready) events.on_ready();
}

void Node::Impl::Stop(const absl::Status& status) {
  if (stopped_) return;
  stopped_ = true;
  seams.loop->Cancel(tick_timer_);
  seams.loop->Cancel(held_timer_);
  store_switch->Stop();
  proposals->FailAll(status);
  reads->FailAll(status);
  revision_waits.FailAll(status);
  leader_moves->FailAll(status);
  leases->FailAll(status);
  membership->FailAll(status);
  watches->EndAll(status);
  ReportDiscontinuity();
}

// The bytes of a LogEntry: the ids, then the request as field `kind`, as it came.
std::shared_ptr<const std::string> Node::Impl::EncodeEntry(uint64_t sequence, WriteKind kind,
                                                           std::string_view request,
                                                           const Asker& asker) const {
  using google::protobuf::io::CodedOutputStream;
  v1::ProposalId id;
  id.set_member(identity.member.value());
  id.set_boot(boot_id);
  id.set_sequence(sequence);
  auto payload = std::make_shared<std::string>();
  const RequestId* const name = asker.id;
  const std::string caller = EncodeCaller(asker.caller);
  payload->reserve(request.size() + 56 + caller.size() +
                   (name == nullptr ? 0 : name->text.size() + 32));
  google::protobuf::io::StringOutputStream stream(payload.get());
  CodedOutputStream out(&stream);
  // If the leader appends the entry in this turn, it need not copy it to add the time.
  if (core->IsLeader()) out.WriteString(cluster_clock.EncodedNow());
  constexpr uint32_t kLengthDelimited = 2;
  out.WriteTag(v1::LogEntry::kIdFieldNumber << 3 | kLengthDelimited);
  out.WriteVarint32(static_cast<uint32_t>(id.ByteSizeLong()));
  id.SerializeWithCachedSizes(&out);
  if (name != nullptr) {
    v1::RequestId named;
    named.set_id(name->text);
    named.set_position(name->position);
    named.set_digest(name->digest);
    out.WriteTag(v1::LogEntry::kRequestIdFieldNumber << 3 | kLengthDelimited);
    out.WriteVarint32(static_cast<uint32_t>(named.ByteSizeLong()));
    named.SerializeWithCachedSizes(&out);
  }
  if (!caller.empty()) {
    out.WriteTag(v1::LogEntry::kCallerFieldNumber << 3 | kLengthDelimited);
    out.WriteVarint32(static_cast<uint32_t>(caller.size()));
    out.WriteString(caller);
  }
  out.WriteTag(static_cast<uint32_t>(kind) << 3 | kLengthDelimited);
  out.WriteVarint32(static_cast<uint32_t>(request.size()));
  out.WriteRaw(request.data(), static_cast<int>(request.size()));
  out.Trim();
  return payload;
}

bool Node::Impl::MayWait(WriteKind kind, size_t bytes) const {
  if (proposals->size() >= options.max_pending_writes) return false;
  // What gives room back is never refused for want of room.
  if (kind == WriteKind::kDeleteRange || kind == WriteKind::kCompact) return true;
  return write_limits.MayWait(bytes, proposals->bytes());
}

void Node::Impl::Write(WriteKind kind, std::string_view request, WriteDone done,
                       const Asker& asker) {
  absl::Status refusal;
  if (stopped_) {
    refusal = errors::Stopped();
  } else if (Detached()) {
    refusal = errors::Corrupt();
  } else if (request.size() > options.max_request_bytes) {
    refusal = errors::RequestTooLarge();
  } else if (asker.id != nullptr && machine->facts().version() < kRequestIdVersion) {
    refusal = errors::NoRequestIdsYet();
  } else if (kind == WriteKind::kAuthChange && machine->facts().version() < kAuthVersion) {
    refusal = errors::NoUsersYet();
  } else if ((kind == WriteKind::kZooKeeper || kind == WriteKind::kV2Write) &&
             machine->facts().version() < kProtocolsVersion) {
    refusal = errors::NotAllUpgraded();
  } else if (IsOfClients(kind) && !MayWait(kind, request.size())) {
    refusal = errors::TooManyRequests();
  }
  if (!refusal.ok()) {
    ApplyResult result;
    result.status = refusal;
    return done(std::move(result));
  }
  const uint64_t sequence = proposals->NextSequence();
  proposals->Add(sequence, EncodeEntry(sequence, kind, request, asker), std::move(done),
                 seams.loop->Now(), /*urgent=*/!IsOfClients(kind));
}

void Node::Impl::ChangeMember(MemberChange change, MembershipDesk::Done done) {
  if (stopped_) return done(errors::Stopped(), raft::NodeId());
  if (Detached()) return done(errors::Corrupt(), raft::NodeId());
  membership->Ask(std::move(change), std::move(done));
}

// Whether a write may go to the log, or to the leader, now.
bool Node::Impl::Admits(uint64_t sequence, size_t bytes) const {
  const bool admits = write_limits.MaySend(bytes, proposals->sent()) &&
                      !(write_limits.IsLarge(bytes) && StoreIsSlow());
  return admits || proposals->IsUrgent(sequence);
}

Proposals::Attempt Node::Impl::SendProposal(uint64_t sequence, const Proposals::Payload& payload) {
  Proposals::Attempt attempt;
  const raft::NodeId leader = core->leader();
  if (leader.IsNone()) return attempt;
  if (!Admits(sequence, payload->size())) {
    attempt.sent = Proposals::Sent::kHeldBack;
    return attempt;
  }
  if (core->IsLeader()) return AppendProposal(payload);
  if (network == nullptr) return attempt;
  // Older versions don't look at the term, and may append it in another one.
  const bool looked_at = machine->facts().version() >= kForwardTermVersion;
  if (looked_at) attempt.term = core->term();
  if (network->Send(leader, ForwardProposal{sequence, payload, attempt.term})) {
    peers_wait_ = true;
    attempt.sent = Proposals::Sent::kForwarded;
    attempt.leader = leader;
  }
  return attempt;
}

absl::StatusOr<raft::EntryId> Node::Impl::ProposeWithTime(Proposals::Payload payload) {
  return core->Propose(WithEntryTime(std::move(payload), cluster_clock.EncodedNow()));
}

Proposals::Attempt Node::Impl::AppendProposal(const Proposals::Payload& payload) {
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

bool Node::Impl::ProposeExpiry(const std::vector<int64_t>& ids) {
  if (!core->IsLeader()) return false;
  v1::LeaseExpire expire;
  for (const int64_t id : ids) expire.add_id(id);
  const auto payload = EncodeEntry(0, WriteKind::kLeaseExpire, expire.SerializeAsString());
  return ProposeWithTime(payload).ok();
}

bool Node::Impl::ProposeCheckpoints(const std::vector<LeaseCheckpoint>& checkpoints) {
  if (!core->IsLeader()) return false;
  v1::LeaseCheckpoint message;
  for (const LeaseCheckpoint& checkpoint : checkpoints) {
    auto* lease = message.add_lease();
    lease->set_id(checkpoint.id);
    lease->set_remaining_ttl(checkpoint.remaining);
    ++(checkpoint.remaining > 0 ? counters_.leases_checkpointed : counters_.checkpoints_cleared);
  }
  const auto payload = EncodeEntry(0, WriteKind::kLeaseCheckpoint, message.SerializeAsString());
  return ProposeWithTime(payload).ok();
}

void Node::Impl::OnAccessChanged() {
  if (on_access_change) on_access_change();
}

void Node::Impl::ReportDiscontinuity() {
  for (ApplyObserver* const observer : observers) observer->OnDiscontinuity();
}

void Node::Impl::OnFactsChanged() {
  const uint32_t version = std::max(machine->facts().version(), kFirstEntryVersion);
  if (network != nullptr) network->SetRequiredEntryVersion(version);
  LeaveServiceIfCorrupt();
  // Without waiting for a tick, so that the first writes of a new cluster have times.
  if (core->IsLeader()) own_entries->RaiseVersion();
}

void Node::Impl::FillHeader(etcdserverpb::ResponseHeader* header, bool revision) const {
  header->set_cluster_id(identity.cluster_id);
  header->set_member_id(identity.member.value());
  header->set_raft_term(core->term().value());
  if (revision) header->set_revision(machine->store().revision());
}

NodeStatus Node::Impl::Status() const {
  NodeStatus status;
  status.cluster_id = identity.cluster_id;
  status.member = identity.member;
  status.leader = core->leader();
  status.term = core->term();
  status.last = core->last().index;
  status.commit = core->commit();
  status.applied = machine->applied();
  status.is_leader = core->IsLeader();
  status.is_learner = core->configuration().IsLearner(identity.member);
  status.leader_changes = leader_changes_;
  status.proposals_failed = proposals->failed_total();
  status.proposals_pending = proposals->size();
  if (const auto since = journal->writing_since()) {
    status.log_write_for = seams.loop->Now() - *since;
  }
  return status;
}

NodeCounters Node::Impl::Counters() const {
  NodeCounters counters = counters_;
  counters.snapshots_sent = snapshot_sender->sent_total();
  counters.slow_reads = reads->slow_total();
  counters.failed_reads = reads->failed_total();
  counters.state_walks = state_check->walks();
  counters.leases_expired = lease_table->expired();
  counters.log_bytes = wal->stats().bytes;
  return counters;
}

// The public face: each call goes to the part that owns the state.

Node::Node(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Node::~Node() = default;

absl::StatusOr<std::unique_ptr<Node>> Node::Open(const NodeOptions& options, NodeSeams seams,
                                                 Events events) {
  auto impl = std::make_unique<Impl>(options, std::move(seams), std::move(events));
  if (auto status = impl->Open(); !status.ok()) return status;
  return std::unique_ptr<Node>(new Node(std::move(impl)));
}

const Identity& Node::identity() const { return impl_->identity; }
uint64_t Node::boot_id() const { return impl_->boot_id; }
void Node::Start(PeerNetwork* network) { impl_->Start(network); }
void Node::EndTurn() { impl_->EndTurn(); }
void Node::FlushPeers() { impl_->FlushPeers(); }
void Node::Stop(const absl::Status& status) { impl_->Stop(status); }
void Node::Write(WriteKind kind, std::string_view request, WriteDone done) {
  impl_->Write(kind, request, std::move(done));
}
void Node::WriteFor(const Caller& caller, const RequestId* id, WriteKind kind,
                    std::string_view request, WriteDone done) {
  impl_->Write(kind, request, std::move(done), {&caller, id});
}
std::optional<ApplyResult> Node::RecordedAnswer(WriteKind kind, const RequestId& id) const {
  const Machine& machine = *impl_->machine;
  return server::RecordedAnswer(static_cast<uint32_t>(kind), id, machine.request_position(),
                                machine.store());
}
uint64_t Node::request_position() const { return impl_->machine->request_position(); }
void Node::ChangeMember(MemberChange change, MembershipDesk::Done done) {
  impl_->ChangeMember(std::move(change), std::move(done));
}
void Node::WhenReadable(Reads::Done done) {
  impl_->reads->Add(std::move(done), impl_->seams.loop->Now());
}
std::optional<uint64_t> Node::FreshnessAnchor() {
  return impl_->freshness->Anchor(impl_->machine->applied());
}
std::optional<uint64_t> Node::QuorumHeard() const { return impl_->freshness->QuorumHeard(); }
uint64_t Node::WhenRevision(int64_t revision, RevisionWaits::Done done) {
  return impl_->revision_waits.Add(kMutantMinRevisionPassed ? 0 : revision, std::move(done));
}
void Node::CancelWait(uint64_t id) { impl_->revision_waits.Cancel(id); }
storage::ReadViewPtr Node::View() { return impl_->machine->store().View(); }
LeaseDesk& Node::leases() { return *impl_->leases; }
LeaseTable& Node::lease_table() { return *impl_->lease_table; }
WatchHub& Node::watches() { return *impl_->watches; }
const ClusterFacts& Node::facts() const { return impl_->machine->facts(); }
const AccessTable& Node::access() const { return impl_->machine->access(); }
CallerDesk& Node::callers() { return *impl_->callers; }
void Node::OnAccessChange(std::function<void()> changed) {
  impl_->on_access_change = std::move(changed);
}
void Node::AddObserver(ApplyObserver* observer) { impl_->observers.push_back(observer); }
void Node::RemoveObserver(ApplyObserver* observer) { std::erase(impl_->observers, observer); }
const raft::Configuration& Node::configuration() const { return impl_->core->configuration(); }
NodeStatus Node::status() const { return impl_->Status(); }
NodeCounters Node::counters() const { return impl_->Counters(); }
const NodeTimes& Node::times() const { return impl_->times; }
SlowLog& Node::slow_log() { return impl_->slow_log; }
storage::MvccStore& Node::store() { return impl_->machine->store(); }
int64_t Node::db_size() const { return impl_->machine->db_size(); }
const NodeOptions& Node::options() const { return impl_->options; }
Runner& Node::runner() { return *impl_->seams.runner; }
Loop& Node::loop() { return *impl_->seams.loop; }
const Random& Node::random() const { return impl_->seams.random; }
bool Node::HasLeader() const { return !impl_->core->leader().IsNone(); }
void Node::FillHeader(etcdserverpb::ResponseHeader* header, bool revision) const {
  impl_->FillHeader(header, revision);
}
bool Node::HasSpaceFor(int64_t cost) { return impl_->HasSpaceFor(cost); }
bool Node::RefusesGrowth() const { return impl_->RefusesGrowth(); }
bool Node::OutOfService() const { return impl_->OutOfService(); }
bool Node::Detached() const { return impl_->Detached(); }
void Node::MakeCheckpoint(
    std::function<void(absl::StatusOr<std::shared_ptr<const storage::Checkpoint>>)> done) {
  impl_->MakeCheckpoint(std::move(done));
}
void Node::MoveLeader(raft::NodeId target, LeaderMoves::Done done) {
  impl_->leader_moves->Add(target, std::move(done), impl_->seams.loop->Now());
}
absl::Status Node::TransferLeadership(raft::NodeId target) {
  return impl_->core->TransferLeadership(target);
}
absl::Status Node::ChangeMembership(absl::Span<const raft::ConfChange> changes) {
  return impl_->core->ProposeConfChange(changes).status();
}
const raft::Core& Node::core() const { return *impl_->core; }

}  // namespace keelson::server
