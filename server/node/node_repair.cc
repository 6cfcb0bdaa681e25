// The node's side of a repair: running without a usable store, and being the source for a peer.
#include <utility>

#include "base/view.h"
#include "proto/keelson/entry.pb.h"
#include "server/apply/errors.h"
#include "server/node/log_caller.h"
#include "server/node/mutants.h"
#include "server/node/node_impl.h"

namespace keelson::server {

// An empty store stands in. CURRENT and the damaged files stay until a good store is verified.
absl::Status Node::Impl::OpenPlaceholder(const absl::Status& damage) {
  machine = nullptr;
  lost_store_ = damage;
  if (!kMutantLostStoreServes) feed_ = Feed::kDetached;
  if (auto status = storage::ReleaseGeneration(seams.fs, StoreRoot(), 0); !status.ok()) {
    return status;
  }
  auto opened = storage::OpenGeneration(seams.fs, StoreRoot(), 0, StoreOptions());
  if (!opened.ok()) return opened.status();
  machine = MakeMachine(*std::move(opened));
  return machine->Load();
}

void Node::Impl::MakeRepair(const RepairRecord& record) {
  StoreRepair::Environment environment;
  environment.loop = seams.loop;
  environment.runner = seams.runner;
  environment.logger = seams.logger;
  environment.fs = seams.fs;
  environment.random = seams.random;
  environment.root = StoreRoot();
  environment.store_options = StoreOptions();
  environment.core = core.get();
  environment.store_switch = store_switch.get();
  environment.generation = [this] { return machine->generation(); };
  environment.send = [this](raft::NodeId to, PeerMessage message) {
    peers_wait_ = true;
    return network != nullptr && !stopped_ && network->Send(to, std::move(message));
  };
  environment.on_switching = [this] { Detach(); };
  environment.on_switched = [this] { AfterRepairSwitch(); };
  environment.clear_alarm = [this](std::function<void(bool)> done) {
    v1::AlarmChange change;
    change.set_member(identity.member.value());
    change.set_alarm(etcdserverpb::CORRUPT);
    Write(WriteKind::kAlarm, change.SerializeAsString(),
          [done = std::move(done)](const ApplyResult& result) { done(result.status.ok()); });
  };
  environment.on_failed = [this](const absl::Status& status) { Fatal(status); };
  repair = std::make_unique<StoreRepair>(options, std::move(environment), record);
  handed_out_ = core->applied();
  if (!lost_store_.ok() && !kMutantLostStoreServes)
    repair->Begin(std::string(ToStd(lost_store_.message())));
}

void Node::Impl::OnStoreFailed(const absl::Status& status) {
  if (!IsStoreDamage(status)) return Fatal(status);
  Detach();
  OnDamage(status);
}

// Committed entries stay in the log only. Votes and acknowledgements go on.
void Node::Impl::Detach() {
  feed_ = Feed::kDetached;
  core->Applied(handed_out_);
  proposals->FailAll(errors::TimedOut());
  reads->FailAll(errors::Corrupt());
  if (lease_table->primary()) leases->OnDemoted();
}

void Node::Impl::TakeCommitted(std::vector<raft::Entry> entries) {
  handed_out_ = entries.back().index;
  if (feed_ == Feed::kDetached) core->Applied(handed_out_);
  if (feed_ != Feed::kLive) return;
  commit_times_.Note(handed_out_, seams.loop->Now());
  machine->Enqueue(std::move(entries));
}

void Node::Impl::AfterRepairSwitch() {
  feed_ = Feed::kReplaying;
  if (kMutantRepairSkipsLog) feed_ = Feed::kLive;
  lost_store_ = absl::OkStatus();
  proposals->FailAll(errors::TimedOut());
  LoadLeases();
  watches->Restart(machine->store().revision(), machine->store().compact_revision());
  ReportDiscontinuity();
  OnFactsChanged();
  OnAccessChanged();
  keeper->Replaced();
}

// The member is attached again only when its store is at least as new as before.
void Node::Impl::FeedFromLog() {
  if (feed_ != Feed::kReplaying || machine->backlog() > 0 || store_switch->installing()) return;
  const bool caught_up = machine->applied() >= core->applied();
  if (machine->applied() < handed_out_) {
    auto entries = wal->Read(machine->applied().Next(), handed_out_.Next(),
                             caught_up ? SIZE_MAX : options.apply.bytes);
    if (!entries.ok()) return Fatal(entries.status());
    machine->Enqueue(*std::move(entries));
  }
  if (!caught_up) return;
  feed_ = Feed::kLive;
  core->Applied(machine->applied());
  lease_promotion_due_ = core->IsLeader();
  repair->Replayed();
  TellReadyIfDue();
}

// Returns whether the repair has taken the generation.
bool Node::Impl::OnRepairOffer(const raft::SnapshotMeta& meta, uint64_t generation) {
  if (core->LearnConfiguration(meta)) TellPeers();
  return repair->OnReceived(generation);
}

void Node::Impl::OnRepairMessage(raft::NodeId from, const RepairMessage& message) {
  using Kind = RepairMessage::Kind;
  if (message.kind == Kind::kAccepted || message.kind == Kind::kRefused) {
    return repair->OnMessage(from, message);
  }
  const ClusterFacts& facts = machine->facts();
  if (message.kind == Kind::kDamaged) {
    damaged_peers_[from] = seams.loop->Now();
    // The alarm of a member that the cluster does not know yet would stop the writes of all.
    const bool known =
        facts.FindMember(from.value()) != nullptr && facts.version() >= kOneMemberCorruptVersion;
    if (core->IsLeader() && !Detached() && known) own_entries->RaiseCorrupt(from);
    return;
  }
  // A member that lags further first gets the leader's snapshot.
  const bool lags = message.last.Next() < core->first_index();
  const bool fit = !lags && !OutOfService() && caught_up_ &&
                   !facts.HasAlarm(0, AlarmKind::kCorrupt) &&
                   machine->applied() >= message.at_least && core->configuration().IsMember(from);
  network->Send(from, RepairMessage{fit ? Kind::kAccepted : Kind::kRefused});
  peers_wait_ = true;
  if (fit) repair_sender->Send(from, std::max(message.at_least, machine->applied()));
}

void Node::Impl::OnSnapshotChunk(raft::NodeId from, SnapshotChunk chunk) {
  if (repair->TakesChunk(chunk)) return snapshot_receiver->OnChunk(from, std::move(chunk));
  network->Send(from, SnapshotChunkAck{chunk.stream, 0, SnapshotChunkAck::State::kRefused,
                                       "the member does not need this state now"});
}

RepairStatus Node::Impl::RepairState() const {
  using Phase = StoreRepair::Phase;
  return {.store_damaged = repair->phase() != Phase::kHealthy,
          .stays_out = repair->phase() == Phase::kStaysOut,
          .recent_store_repairs = repair->record().repairs,
          .log_damaged = log_repair->damaged(),
          .log_damages = log_repair->damages_found()};
}

bool Node::Impl::IsDamagedPeer(raft::NodeId peer) const {
  const auto heard = damaged_peers_.find(peer);
  return heard != damaged_peers_.end() &&
         seams.loop->Now() - heard->second < 2 * options.election_timeout;
}

void Node::Impl::TickRepair(Instant now) {
  if (const absl::Status damage = machine->store().damage(); !damage.ok()) OnDamage(damage);
  if (feed_ == Feed::kDetached && !repair->damaged())
    repair->Begin("the store has failed during its repair");
  if (caught_up_ && !Detached()) {
    repair->OnAlarm(machine->facts().IsOutOfService(identity.member.value()));
  }
  repair->Tick(now, guard->full());
  repair_sender->Tick();
  LeaveServiceIfCorrupt();
  // A store that is never flushed would let the log grow without a bound.
  if (feed_ == Feed::kDetached && !repair->holds_log() && !store_switch->installing()) {
    DropLog(std::min(wal->LastBeyond(4 * options.keep_log_bytes), core->applied()));
  }
}

RepairStatus Node::repair_status() const { return impl_->RepairState(); }

}  // namespace keelson::server
