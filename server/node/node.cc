#include "server/node/node.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/view.h"
#include "proto/etcd/rpc.pb.h"
#include "server/apply/errors.h"
#include "server/node/log_caller.h"
#include "server/node/mutants.h"
#include "server/node/node_impl.h"

namespace keelson::server {

Node::Impl::Impl(const NodeOptions& options, NodeSeams seams, Events node_events)
    : context{std::move(seams), options, [this](const absl::Status& status) { Fatal(status); }},
      events(std::move(node_events)) {}

void Node::Impl::Start(PeerNetwork* peer_network) {
  KEELSON_CHECK(!started_, "a node starts once");
  context.peers.Attach(peer_network);
  started_ = true;
  leadership->Start();
  PeerNetwork::Events network_events;
  network_events.on_message = [this](raft::NodeId from, PeerMessage message) {
    OnMessage(from, std::move(message));
  };
  network_events.on_connected = [this](const PeerHello& peer) {
    state_check->OnConnected();
    cluster_clock.ReportSoon();
    repair->OnConnected(peer.id);
    log_repair->OnConnected(peer);
  };
  network_events.on_closed = [this](raft::NodeId peer) { OnClosed(peer); };
  network_events.admit = [this](const PeerHello& peer) { return roster->Admit(peer); };
  network_events.members = [this] { return roster->KnownMembers(); };
  network_events.on_refused = [this](const PeerFault& fault) { roster->OnRefused(fault); };
  if (peer_network != nullptr) peer_network->SetEvents(std::move(network_events));
  tick_timer_ = context.loop->After(context.options.heartbeat, [this] { Tick(); });
  applier->OnFactsChanged();
  applier->TellReadyIfDue();
  EndTurn();
}

void Node::Impl::Stop(const absl::Status& status) {
  if (context.stopped) return;
  context.stopped = true;
  context.loop->Cancel(tick_timer_);
  outbox->Stop();
  store_switch->Stop();
  writes->CloseGroup();
  proposals->FailAll(status);
  reads->FailAll(status);
  revision_waits.FailAll(status);
  leader_moves->FailAll(status);
  leases->FailAll(status);
  membership->FailAll(status);
  watches->EndAll(status);
  observers.OnDiscontinuity();
}

void Node::Impl::Fatal(const absl::Status& status) {
  if (context.stopped) return;
  context.logger->Error(kNodeCaller, "the member cannot continue",
                        {{"error", ToStd(status.message())}});
  Stop(errors::Stopped());
  if (events.on_fatal) events.on_fatal(status);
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

const Identity& Node::identity() const { return impl_->context.identity; }
uint64_t Node::boot_id() const { return impl_->context.boot_id; }
void Node::Start(PeerNetwork* network) { impl_->Start(network); }
void Node::EndTurn() { impl_->EndTurn(); }
void Node::FlushPeers() { impl_->context.peers.Flush(); }
void Node::Stop(const absl::Status& status) { impl_->Stop(status); }
void Node::Write(WriteKind kind, std::string_view request, WriteDone done) {
  impl_->writes->Write(kind, request, std::move(done));
}
void Node::WriteFor(const Caller& caller, const RequestId* id, WriteKind kind,
                    std::string_view request, WriteDone done) {
  // A stalled member could forward the write, but would not learn its outcome.
  if (StallCause()) {
    ApplyResult refused;
    refused.status = errors::NoLeader();
    return done(std::move(refused));
  }
  impl_->writes->Write(kind, request, std::move(done), {&caller, id});
}
std::optional<ApplyResult> Node::RecordedAnswer(WriteKind kind, const RequestId& id) const {
  const Machine& machine = *impl_->machine;
  return server::RecordedAnswer(static_cast<uint32_t>(kind), id, machine.request_position(),
                                machine.store());
}
uint64_t Node::request_position() const { return impl_->machine->request_position(); }
void Node::WhenReadable(Reads::Done done) {
  impl_->reads->Add(std::move(done), impl_->context.loop->Now());
}
std::optional<uint64_t> Node::FreshnessAnchor() { return impl_->FreshnessAnchor(); }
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
  impl_->observers.SetAccessObserver(std::move(changed));
}
void Node::AddObserver(ApplyObserver* observer) { impl_->observers.Add(observer); }
void Node::RemoveObserver(ApplyObserver* observer) { impl_->observers.Remove(observer); }
const raft::Configuration& Node::configuration() const { return impl_->core->configuration(); }
const NodeTimes& Node::times() const { return impl_->context.times; }
SlowLog& Node::slow_log() { return impl_->context.slow_log; }
storage::MvccStore& Node::store() { return impl_->machine->store(); }
int64_t Node::db_size() const { return impl_->machine->db_size(); }
const NodeOptions& Node::options() const { return impl_->context.options; }
Runner& Node::runner() { return *impl_->context.runner; }
Loop& Node::loop() { return *impl_->context.loop; }
const Random& Node::random() const { return impl_->context.random; }
bool Node::HasLeader() const { return !impl_->core->leader().IsNone() && !StallCause(); }
std::optional<std::string_view> Node::StallCause() const {
  return impl_->leadership->stall_cause();
}
bool Node::CutOff() const { return impl_->leadership->cut_off(); }
bool Node::HasSpaceFor(int64_t cost) { return impl_->space->HasSpaceFor(cost); }
bool Node::RefusesGrowth() const { return impl_->space->RefusesGrowth(); }
bool Node::OutOfService() const { return impl_->health->OutOfService(); }
bool Node::Detached() const { return impl_->feed->detached(); }
void Node::MakeCheckpoint(
    std::function<void(absl::StatusOr<std::shared_ptr<const storage::Checkpoint>>)> done) {
  impl_->checkpoints->MakeCheckpointForClient(std::move(done));
}
void Node::MoveLeader(raft::NodeId target, LeaderMoves::Done done) {
  impl_->leader_moves->Add(target, std::move(done), impl_->context.loop->Now());
}
absl::Status Node::TransferLeadership(raft::NodeId target) {
  return impl_->core->TransferLeadership(target);
}
absl::Status Node::ChangeMembership(absl::Span<const raft::ConfChange> changes) {
  return impl_->core->ProposeConfChange(changes).status();
}
const raft::Core& Node::core() const { return *impl_->core; }

raft::EntryId Node::log_base() const { return impl_->wal->base(); }

absl::StatusOr<std::vector<raft::Entry>> Node::ReadAppliedLog(raft::Index from, size_t max_bytes) {
  return impl_->wal->Read(from, impl_->machine->applied().Next(), max_bytes);
}

int64_t Node::ClusterTimeMs() const {
  return std::max(impl_->cluster_clock.NowMs(), impl_->machine->store().View()->timeline().time_ms);
}

void Node::KeepLongLog() { impl_->context.options.keep_log_entries = UINT64_MAX; }

void Node::ChangeMember(MemberChange change, MembershipDesk::Done done) {
  if (impl_->context.stopped) return done(errors::Stopped(), raft::NodeId());
  if (impl_->feed->detached()) return done(errors::Corrupt(), raft::NodeId());
  impl_->membership->Ask(std::move(change), std::move(done));
}

void Node::FillHeader(etcdserverpb::ResponseHeader* header, bool revision) const {
  header->set_cluster_id(impl_->context.identity.cluster_id);
  header->set_member_id(impl_->context.identity.member.value());
  header->set_raft_term(impl_->core->term().value());
  if (revision) header->set_revision(impl_->machine->store().revision());
}

NodeStatus Node::status() const {
  NodeStatus status;
  status.cluster_id = impl_->context.identity.cluster_id;
  status.member = impl_->context.identity.member;
  status.leader = impl_->core->leader();
  status.term = impl_->core->term();
  status.last = impl_->core->last().index;
  status.commit = impl_->core->commit();
  status.applied = impl_->machine->applied();
  status.is_leader = impl_->core->IsLeader();
  status.is_learner = impl_->core->configuration().IsLearner(impl_->context.identity.member);
  status.leader_changes = impl_->leadership->changes();
  status.proposals_failed = impl_->proposals->failed_total();
  status.proposals_pending = impl_->proposals->size();
  status.snapshot_bytes = impl_->snapshot_receiver->total_bytes();
  status.snapshot_received_bytes = impl_->snapshot_receiver->received_bytes();
  if (const auto since = impl_->journal->writing_since()) {
    status.log_write_for = impl_->context.loop->Now() - *since;
  }
  return status;
}

NodeCounters Node::counters() const {
  NodeCounters counters = impl_->context.counters;
  counters.snapshots_sent = impl_->snapshot_sender->sent_total();
  counters.slow_reads = impl_->reads->slow_total();
  counters.failed_reads = impl_->reads->failed_total();
  counters.state_walks = impl_->state_check->walks();
  counters.leases_expired = impl_->lease_table->expired();
  counters.log_bytes = impl_->wal->stats().bytes;
  return counters;
}

RepairStatus Node::repair_status() const {
  using Phase = StoreRepair::Phase;
  return {.store_damaged = impl_->repair->phase() != Phase::kHealthy,
          .stays_out = impl_->repair->phase() == Phase::kStaysOut,
          .recent_store_repairs = impl_->repair->record().repairs,
          .log_damaged = impl_->log_repair->damaged(),
          .log_damages = impl_->log_repair->damages_found()};
}

}  // namespace keelson::server
