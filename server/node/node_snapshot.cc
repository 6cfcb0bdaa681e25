// The node's side of snapshots: checkpoints for others, and putting a received one in place.
#include <algorithm>
#include <utility>

#include "raft/config_codec.h"
#include "server/apply/errors.h"
#include "server/node/log_caller.h"
#include "server/node/node_impl.h"
#include "storage/snapshot/install.h"

namespace keelson::server {

std::string Node::Impl::StoreRoot() const {
  return storage::JoinPath(storage::JoinPath(options.data_dir, "member"), "db");
}

storage::MvccOptions Node::Impl::StoreOptions() const {
  storage::MvccOptions store_options;
  store_options.fs = seams.store_fs;
  store_options.manual_background = options.manual_background;
  store_options.compactions_paused = true;  // until PauseCompactionsWithoutRoom finds room
  store_options.block_cache_bytes = options.block_cache_bytes;
  store_options.now_micros = [loop = seams.loop] { return loop->LiveMicros(); };
  return store_options;
}

void Node::Impl::MakeStoreSwitch() {
  StoreSwitch::Environment environment;
  environment.loop = seams.loop;
  environment.runner = seams.runner;
  environment.logger = seams.logger;
  environment.fs = seams.fs;
  environment.root = StoreRoot();
  environment.store_options = StoreOptions();
  environment.apply = options.apply;
  environment.least_room = options.disk_reserve_bytes / 8;
  environment.core = core.get();
  environment.wal = wal.get();
  environment.journal = journal.get();
  environment.keeper = keeper.get();
  environment.guard = guard.get();
  environment.machine = &machine;
  environment.make_machine = [this](storage::OpenedStore store) {
    return MakeMachine(std::move(store));
  };
  environment.on_installed = [this](const raft::SnapshotMeta& meta) { AfterInstall(meta); };
  environment.on_failed = [this](const absl::Status& status) { Fatal(status); };
  store_switch = std::make_unique<StoreSwitch>(std::move(environment));
}

// The offer has no term, so that no core takes its sender for the leader.
void Node::Impl::MakeRepairSender(SnapshotSender::Environment sending,
                                  const SnapshotSender::Limits& limits) {
  sending.boot_id = ~boot_id;  // the streams of the two senders have different numbers
  sending.send = [send = sending.send](raft::NodeId to, PeerMessage message) {
    if (auto* chunk = std::get_if<SnapshotChunk>(&message)) chunk->repair = true;
    return send(to, std::move(message));
  };
  sending.offer = [this](
                      raft::NodeId peer,
                      const storage::SnapshotManifest& manifest) -> absl::StatusOr<raft::Message> {
    auto meta = MetaOf(manifest);
    if (!meta.ok()) return meta.status();
    return raft::Message{identity.member, peer, raft::Term(), identity.incarnation,
                         raft::SnapshotOffer{*std::move(meta)}};
  };
  sending.finished = [this](raft::NodeId peer, bool ok) {
    if (!ok) network->Send(peer, RepairMessage{RepairMessage::Kind::kRefused});
  };
  repair_sender = std::make_unique<SnapshotSender>(std::move(sending), limits);
}

void Node::Impl::MakeSnapshotParts() {
  MakeStoreSwitch();
  const auto send = [this](raft::NodeId to, PeerMessage message) {
    return network != nullptr && network->Send(to, std::move(message));
  };
  SnapshotSender::Environment sending;
  sending.loop = seams.loop;
  sending.runner = seams.runner;
  sending.logger = seams.logger;
  sending.boot_id = boot_id;
  sending.send = send;
  sending.connected = [this](raft::NodeId to) {
    return network != nullptr && network->Connected(to, PeerChannel::kSnapshot);
  };
  sending.checkpoint = [this](auto done) { MakeCheckpoint(std::move(done)); };
  sending.offer = [this](raft::NodeId peer, const storage::SnapshotManifest& manifest) {
    return OfferSnapshot(peer, manifest);
  };
  sending.term = [this] { return core->term(); };
  sending.finished = [this](raft::NodeId peer, bool ok) { core->SnapshotSent(peer, ok); };
  SnapshotSender::Limits limits;
  limits.chunk_bytes = options.snapshot_chunk_bytes;
  limits.window_bytes = options.snapshot_window_bytes;
  limits.bytes_per_second = options.snapshot_bytes_per_second;
  limits.no_progress = 10 * options.election_timeout;
  limits.retry_after = options.election_timeout;
  MakeRepairSender(sending, limits);
  snapshot_sender = std::make_unique<SnapshotSender>(std::move(sending), limits);

  SnapshotReceiver::Environment receiving;
  receiving.runner = seams.runner;
  receiving.logger = seams.logger;
  receiving.fs = seams.fs;
  receiving.root = StoreRoot();
  receiving.send = send;
  receiving.offer = [this](raft::NodeId from, raft::Message offer, uint64_t generation) {
    if (store_switch->installing()) return false;  // a repair is switching the store
    sealed_generation_ = generation;
    core->Step(from, std::move(offer));
    Pump();
    return store_switch->installing();
  };
  receiving.repair_offer = [this](const raft::SnapshotMeta& meta, uint64_t generation) {
    return OnRepairOffer(meta, generation);
  };
  snapshot_receiver = std::make_unique<SnapshotReceiver>(std::move(receiving));
}

// Whose flushes end together share one: it costs files and time, and after a disk that was full for
// long there may be many.
void Node::Impl::MakeCheckpoint(CheckpointDone done) {
  keeper->FlushNow([this, done = std::move(done)] {
    checkpoint_wanted_.push_back(done);
    if (checkpoint_wanted_.size() > 1) return;
    seams.loop->Post(
        lifetime_.IfAlive([this] { keeper->WhenFree([this] { StartCheckpoint(); }); }));
  });
}

void Node::Impl::StartCheckpoint() {
  if (!MaySendState()) {
    for (const CheckpointDone& done : std::exchange(checkpoint_wanted_, {}))
      done(errors::Corrupt());
    return;
  }
  std::shared_ptr<storage::CheckpointJob> job =
      storage::StartCheckpoint(machine->store(), seams.fs, StoreRoot(), ++checkpoints_);
  RunBeside(
      *seams.runner, Runner::Lane::kStore, lifetime_, [job] { return job->Run(); },
      [job, wanted = std::exchange(checkpoint_wanted_, {})](const absl::Status& status) {
        for (const CheckpointDone& done : wanted) {
          if (status.ok()) {
            done(job->checkpoint());
          } else {
            done(status);
          }
        }
      });
}

absl::StatusOr<raft::SnapshotMeta> Node::Impl::MetaOf(
    const storage::SnapshotManifest& manifest) const {
  raft::SnapshotMeta meta;
  meta.last = manifest.id;
  if (manifest.configuration.empty()) {
    meta.configuration = identity.initial_configuration;
  } else {
    const auto stored = DecodeAppliedConfiguration(manifest.configuration);
    if (!stored.ok()) return stored.status();
    auto configuration = raft::DecodeConfiguration(stored->configuration);
    if (!configuration.ok()) return configuration.status();
    meta.configuration = *std::move(configuration);
    meta.configuration_index = stored->index;
  }
  return meta;
}

absl::StatusOr<raft::Message> Node::Impl::OfferSnapshot(raft::NodeId peer,
                                                        const storage::SnapshotManifest& manifest) {
  auto meta = MetaOf(manifest);
  if (!meta.ok()) return meta.status();
  return core->OfferSnapshot(peer, *std::move(meta));
}

raft::EntryId Node::log_base() const { return impl_->wal->base(); }

absl::StatusOr<std::vector<raft::Entry>> Node::ReadAppliedLog(raft::Index from, size_t max_bytes) {
  return impl_->wal->Read(from, impl_->machine->applied().Next(), max_bytes);
}

int64_t Node::ClusterTimeMs() const {
  return std::max(impl_->cluster_clock.NowMs(), impl_->machine->store().View()->timeline().time_ms);
}

void Node::KeepLongLog() { impl_->options.keep_log_entries = UINT64_MAX; }

void Node::Impl::AfterInstall(const raft::SnapshotMeta& meta) {
  ++counters_.snapshots_installed;
  core->SnapshotInstalled(meta);
  handed_out_ = meta.last.index;
  feed_ = Feed::kLive;
  lost_store_ = absl::OkStatus();
  repair->OnSnapshotInstalled(machine->store().View());
  proposals->LogSkipped();
  LoadLeases();
  OnFactsChanged();
  // A store that differed may have been at a later revision.
  const storage::MvccStore& store = machine->store();
  if (repair->damaged()) watches->Restart(store.revision(), store.compact_revision());
  watches->ResetStore(store.revision(), store.compact_revision());
  ReportDiscontinuity();
  OnAccessChanged();
  snapshot_receiver->Installed();
  seams.logger->Info(
      kNodeCaller, "applied snapshot",
      {{"index", meta.last.index.value()}, {"revision", machine->store().revision()}});
  keeper->Replaced();
  TellReadyIfDue();
}

}  // namespace keelson::server
