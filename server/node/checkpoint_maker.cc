#include "server/node/checkpoint_maker.h"

#include <chrono>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/config_codec.h"
#include "server/apply/errors.h"
#include "server/node/member_files.h"
#include "server/node/repair_record.h"

namespace keelson::server {

void CheckpointMaker::MakeCheckpoint(CheckpointDone done) {
  parts_.keeper.FlushNow([this, done = std::move(done)] { Enqueue(done); });
}

void CheckpointMaker::MakeCheckpointForClient(CheckpointDone done) {
  const auto waiting = std::make_shared<CheckpointDone>(std::move(done));
  parts_.keeper.FlushNow([this, waiting] {
    if (*waiting) Enqueue(std::exchange(*waiting, nullptr));
  });
  FailIfDiskStaysFull(waiting);
}

void CheckpointMaker::FailIfDiskStaysFull(std::shared_ptr<CheckpointDone> waiting) {
  constexpr Duration kInterval = std::chrono::seconds(5);
  if (!*waiting) return;
  context_.loop->After(kInterval, lifetime_.IfAlive([this, waiting = std::move(waiting)] {
    const bool is_stuck = parts_.guard.full() && !parts_.keeper.flushes();
    if (!*waiting || !is_stuck) return FailIfDiskStaysFull(waiting);
    std::exchange(*waiting, nullptr)(absl::ResourceExhaustedError(
        "keelson: this member's disk is too full to prepare a snapshot; name another member, free "
        "some space, or use `etcdctl snapshot save`, which needs none"));
  }));
}

void CheckpointMaker::Enqueue(CheckpointDone done) {
  checkpoint_wanted_.push_back(std::move(done));
  if (checkpoint_wanted_.size() > 1) return;
  context_.loop->Post(
      lifetime_.IfAlive([this] { parts_.keeper.WhenFree([this] { StartCheckpoint(); }); }));
}

absl::StatusOr<raft::SnapshotMeta> CheckpointMaker::MetaOf(
    const storage::SnapshotManifest& manifest) const {
  raft::SnapshotMeta meta;
  meta.last = manifest.id;
  if (manifest.configuration.empty()) {
    meta.configuration = context_.identity.initial_configuration;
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

absl::StatusOr<raft::Message> CheckpointMaker::OfferSnapshot(
    raft::NodeId peer, const storage::SnapshotManifest& manifest) {
  auto meta = MetaOf(manifest);
  if (!meta.ok()) return meta.status();
  return parts_.core.OfferSnapshot(peer, *std::move(meta));
}

void CheckpointMaker::StartCheckpoint() {
  if (!parts_.health.MaySendState()) {
    for (const CheckpointDone& done : std::exchange(checkpoint_wanted_, {}))
      done(errors::Corrupt());
    return;
  }
  storage::MvccStore& store = parts_.machine->store();
  Step({.job = storage::StartCheckpoint(store, context_.fs, StoreRoot(context_.options),
                                        ++checkpoints_),
        .wanted = std::exchange(checkpoint_wanted_, {}),
        .generation = parts_.machine->generation(),
        .flushed = store.flushed_applied().value_or(raft::EntryId()).index});
}

// Flushes share the lane, and writes would stop if they had to wait until the whole store is read.
void CheckpointMaker::Step(const Attempt& attempt) {
  RunBeside(
      *context_.runner, Runner::Lane::kStore, lifetime_,
      [job = attempt.job, bytes = context_.options.flush_after_bytes] { return job->Step(bytes); },
      [this, attempt](const absl::Status& status) {
        if (status.ok() && attempt.job->checkpoint() == nullptr) return Step(attempt);
        Finish(attempt, status);
      });
}

// Only a checkpoint reads the CURRENT and MANIFEST of an open store. If their damage began no
// repair, a leader would fail to send snapshots for as long as it leads.
void CheckpointMaker::Finish(const Attempt& attempt, absl::Status status) {
  if (status.ok() && attempt.job->checkpoint()->manifest().id.index < attempt.flushed) {
    status = absl::DataLossError(absl::StrCat("the MANIFEST in ", StoreRoot(context_.options),
                                              " has lost its newest records"));
  }
  for (const CheckpointDone& done : attempt.wanted) {
    if (status.ok()) {
      done(attempt.job->checkpoint());
    } else {
      done(status);
    }
  }
  if (IsStoreDamage(status) && attempt.generation == parts_.machine->generation())
    parts_.health.OnDamage(status);
}

}  // namespace keelson::server
