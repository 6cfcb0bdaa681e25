#include "server/node/checkpoint_maker.h"

#include <memory>
#include <utility>

#include "raft/config_codec.h"
#include "server/apply/errors.h"
#include "server/node/member_files.h"

namespace keelson::server {

void CheckpointMaker::MakeCheckpoint(CheckpointDone done) {
  parts_.keeper.FlushNow([this, done = std::move(done)] {
    checkpoint_wanted_.push_back(done);
    if (checkpoint_wanted_.size() > 1) return;
    context_.loop->Post(
        lifetime_.IfAlive([this] { parts_.keeper.WhenFree([this] { StartCheckpoint(); }); }));
  });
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
  std::shared_ptr<storage::CheckpointJob> job = storage::StartCheckpoint(
      parts_.machine->store(), context_.fs, StoreRoot(context_.options), ++checkpoints_);
  Step(job, std::exchange(checkpoint_wanted_, {}));
}

// Flushes share the lane, and writes would stop if they had to wait until the whole store is read.
void CheckpointMaker::Step(const std::shared_ptr<storage::CheckpointJob>& job,
                           std::vector<CheckpointDone> wanted) {
  RunBeside(
      *context_.runner, Runner::Lane::kStore, lifetime_,
      [job, bytes = context_.options.flush_after_bytes] { return job->Step(bytes); },
      [this, job, wanted = std::move(wanted)](const absl::Status& status) {
        if (status.ok() && job->checkpoint() == nullptr) return Step(job, wanted);
        for (const CheckpointDone& done : wanted) {
          if (status.ok()) {
            done(job->checkpoint());
          } else {
            done(status);
          }
        }
      });
}

}  // namespace keelson::server
