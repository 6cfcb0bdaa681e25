#include "server/node/snapshot_sender.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "server/node/log_caller.h"

namespace keelson::server {
namespace {

// The place of byte `at` of the stream, which is all files one after the other.
storage::SnapshotPosition PositionOf(const storage::SnapshotManifest& manifest, uint64_t at) {
  storage::SnapshotPosition position;
  for (const storage::SnapshotFile& file : manifest.files) {
    if (at < file.size) {
      position.offset = at;
      return position;
    }
    at -= file.size;
    ++position.file;
  }
  return position;
}

}  // namespace

SnapshotSender::SnapshotSender(Environment environment, Limits limits)
    : env_(std::move(environment)), limits_(limits), last_stream_(env_.boot_id) {}

SnapshotSender::~SnapshotSender() = default;

SnapshotSender::Transfer* SnapshotSender::Find(raft::NodeId peer, uint64_t stream) {
  const auto found = transfers_.find(peer);
  return found == transfers_.end() || found->second.stream != stream ? nullptr : &found->second;
}

void SnapshotSender::Send(raft::NodeId peer, raft::Index at_least) {
  if (transfers_.contains(peer)) return;
  Transfer& transfer = transfers_[peer];
  transfer.stream = ++last_stream_;
  transfer.at_least = at_least;
  transfer.last_progress = env_.loop->Now();
  const auto retry = retry_at_.find(peer);
  if (retry == retry_at_.end() || retry->second <= transfer.last_progress) {
    return Begin(peer, transfer.stream);
  }
  env_.loop->After(
      retry->second - transfer.last_progress,
      lifetime_.IfAlive([this, peer, stream = transfer.stream] { Begin(peer, stream); }));
}

void SnapshotSender::Begin(raft::NodeId peer, uint64_t stream) {
  const Transfer* transfer = Find(peer, stream);
  if (transfer == nullptr) return;
  if (!env_.connected(peer)) return End(peer, false, "not connected");
  if (ResumableAt(peer) >= transfer->at_least) {
    return OnCheckpoint(peer, stream, interrupted_.at(peer).checkpoint);
  }
  DropInterrupted(peer);
  if (kept_ != nullptr && kept_->manifest().id.index >= transfer->at_least) {
    return OnCheckpoint(peer, stream, kept_);
  }
  env_.checkpoint(lifetime_.IfAlive([this, peer, stream](absl::StatusOr<CheckpointPtr> made) {
    if (made.ok()) {
      Release(std::exchange(kept_, *made));
      kept_until_ = env_.loop->Now() + limits_.keep_checkpoint;
    }
    OnCheckpoint(peer, stream, std::move(made));
  }));
}

// The last holder of a checkpoint removes its files, which can take seconds.
void SnapshotSender::Release(CheckpointPtr checkpoint) {
  if (checkpoint != nullptr)
    DestroyBeside(*env_.runner, Runner::Lane::kStore, std::move(checkpoint));
}

void SnapshotSender::DropKept() {
  Release(std::exchange(kept_, nullptr));
  while (!interrupted_.empty()) DropInterrupted(interrupted_.begin()->first);
}

void SnapshotSender::DropInterrupted(raft::NodeId peer) {
  if (auto ended = interrupted_.extract(peer)) Release(std::move(ended.mapped().checkpoint));
}

std::optional<raft::Index> SnapshotSender::ResumableAt(raft::NodeId peer) const {
  const auto found = interrupted_.find(peer);
  if (found == interrupted_.end()) return std::nullopt;
  return found->second.checkpoint->manifest().id.index;
}

void SnapshotSender::OnCheckpoint(raft::NodeId peer, uint64_t stream,
                                  absl::StatusOr<CheckpointPtr> made) {
  Transfer* transfer = Find(peer, stream);
  if (transfer == nullptr) return;
  if (!made.ok()) return End(peer, false, std::string(ToStd(made.status().message())));
  const storage::SnapshotManifest& manifest = (*made)->manifest();
  if (manifest.id.index < transfer->at_least) return End(peer, false, "the state is too old");
  auto offer = env_.offer(peer, manifest);
  if (!offer.ok()) return End(peer, false, std::string(ToStd(offer.status().message())));
  transfer->checkpoint = *std::move(made);
  transfer->offer = *std::move(offer);
  transfer->total = manifest.total_bytes();
  transfer->last_progress = env_.loop->Now();
  SnapshotChunk head;
  head.stream = stream;
  head.snapshot = manifest.id;
  head.term = env_.term();
  head.manifest = storage::EncodeManifest(manifest);
  if (!env_.send(peer, std::move(head))) return End(peer, false, "not connected");
  env_.logger->Info(kNodeCaller, "sending database snapshot",
                    {{"to", Hex(peer.value())},
                     {"index", manifest.id.index.value()},
                     {"bytes", transfer->total}});
}

void SnapshotSender::OnAck(raft::NodeId from, const SnapshotChunkAck& ack) {
  Transfer* transfer = Find(from, ack.stream);
  if (transfer == nullptr) return;
  transfer->resumable = ack.state == SnapshotChunkAck::State::kContinue;
  if (ack.state == SnapshotChunkAck::State::kRefused) return End(from, false, ack.reason);
  if (ack.state == SnapshotChunkAck::State::kInstalled) return End(from, true, "");
  if (ack.received_bytes > transfer->total) return End(from, false, "a wrong acknowledgement");
  transfer->last_progress = env_.loop->Now();
  if (!transfer->begun || ack.received_bytes < transfer->acked) {
    transfer->sent = transfer->resumed_at = ack.received_bytes;
    transfer->begun_at = transfer->last_progress;
    transfer->offered = false;
  }
  transfer->begun = true;
  transfer->acked = ack.received_bytes;
  Continue(from);
}

// Only whole chunks are acknowledged, so a chunk must pass in a small part of the timeout.
size_t SnapshotSender::ChunkBytes(const Transfer& transfer) const {
  constexpr uint64_t kMinBytes = 16 << 10;
  const int64_t periods = (transfer.last_progress - transfer.begun_at) / (limits_.no_progress / 20);
  const uint64_t per_period =
      (transfer.acked - transfer.resumed_at) / static_cast<uint64_t>(periods + 1);
  return std::min<uint64_t>(std::max(per_period, kMinBytes), limits_.chunk_bytes);
}

void SnapshotSender::Continue(raft::NodeId peer) {
  Transfer& transfer = transfers_.at(peer);
  if (!transfer.begun || transfer.reading || transfer.waiting) return;
  if (transfer.acked == transfer.total) {
    if (!std::exchange(transfer.offered, true)) {
      raft::Message offer = transfer.offer;
      if (!env_.send(peer, std::move(offer))) End(peer, false, "not connected");
    }
    return;
  }
  const size_t bytes = ChunkBytes(transfer);
  const size_t window = limits_.window_bytes * bytes / limits_.chunk_bytes;
  if (transfer.sent >= transfer.total || transfer.sent - transfer.acked >= window) return;
  const uint64_t stream = transfer.stream;
  const Instant now = env_.loop->Now();
  if (now < transfer.not_before) {
    transfer.waiting = true;
    env_.loop->After(transfer.not_before - now, lifetime_.IfAlive([this, peer, stream] {
      if (Find(peer, stream) == nullptr) return;
      transfers_.at(peer).waiting = false;
      Continue(peer);
    }));
    return;
  }
  transfer.reading = true;
  const auto at = PositionOf(transfer.checkpoint->manifest(), transfer.sent);
  RunBeside(
      *env_.runner, Runner::Lane::kStore, lifetime_,
      [checkpoint = transfer.checkpoint, at, bytes] { return checkpoint->Read(at, bytes); },
      [this, peer, stream](const absl::StatusOr<storage::Checkpoint::Chunk>& chunk) {
        SendRead(peer, stream, chunk);
      });
}

void SnapshotSender::SendRead(raft::NodeId peer, uint64_t stream,
                              const absl::StatusOr<storage::Checkpoint::Chunk>& chunk) {
  Transfer* transfer = Find(peer, stream);
  if (transfer == nullptr) return;
  transfer->reading = false;
  transfer->resumable = chunk.ok();
  if (!chunk.ok()) return End(peer, false, std::string(ToStd(chunk.status().message())));
  const auto expected = PositionOf(transfer->checkpoint->manifest(), transfer->sent);
  if (chunk->at != expected) return Continue(peer);  // the receiver asked for an earlier place
  SnapshotChunk message;
  message.stream = stream;
  message.snapshot = transfer->checkpoint->manifest().id;
  message.term = env_.term();
  message.file = static_cast<uint32_t>(chunk->at.file);
  message.offset = chunk->at.offset;
  message.data = chunk->bytes;
  const uint64_t size = message.data.size();
  message.last = transfer->sent + size == transfer->total;
  if (!env_.send(peer, std::move(message))) return End(peer, false, "not connected");
  transfer->sent += size;
  const auto pause = std::chrono::nanoseconds(size * 1000000000 / limits_.bytes_per_second);
  // The time that the read took counts as a part of the pause.
  transfer->not_before = std::max(transfer->not_before + pause, env_.loop->Now());
  Continue(peer);
}

void SnapshotSender::OnClosed(raft::NodeId peer) {
  if (transfers_.contains(peer)) End(peer, false, "the connection closed");
}

void SnapshotSender::EndReign() {
  while (!transfers_.empty()) Forget(transfers_.begin()->first);
  retry_at_.clear();
}

// One of the members reads the whole state to make the checkpoint, to resume a transfer, and to
// verify what it has received. No message shows that progress.
Duration SnapshotSender::TimeoutOf(const Transfer& transfer) const {
  constexpr uint64_t kSlowDiskBytesPerSecond = 20 << 20;
  if (transfer.begun && !transfer.offered) return limits_.no_progress;
  const uint64_t bytes = std::max(transfer.total, env_.store_bytes());
  return limits_.no_progress + std::chrono::seconds(bytes / kSlowDiskBytesPerSecond);
}

void SnapshotSender::Tick() {
  const Instant now = env_.loop->Now();
  std::vector<raft::NodeId> stuck;
  for (const auto& [peer, transfer] : transfers_) {
    const Duration silence = now - transfer.last_progress, timeout = TimeoutOf(transfer);
    if (silence > timeout) {
      stuck.push_back(peer);
    } else if (env_.still_busy && silence > limits_.no_progress / 2 &&
               timeout > limits_.no_progress) {
      env_.still_busy(peer);
    }
  }
  for (const raft::NodeId peer : stuck) End(peer, false, "no progress");
  if (kept_ != nullptr && now >= kept_until_) Release(std::exchange(kept_, nullptr));
  const auto expired = std::ranges::find_if(
      interrupted_, [now](const auto& one) { return now >= one.second.until; });
  if (expired != interrupted_.end()) DropInterrupted(expired->first);
}

void SnapshotSender::Forget(raft::NodeId peer) {
  auto ended = transfers_.extract(peer);
  if (!ended) return;
  Transfer& transfer = ended.mapped();
  if (transfer.begun || !transfer.resumable) DropInterrupted(peer);
  if (transfer.acked == 0 || !transfer.resumable) return Release(std::move(transfer.checkpoint));
  interrupted_[peer] = {std::move(transfer.checkpoint),
                        transfer.last_progress + limits_.resume_within};
}

void SnapshotSender::End(raft::NodeId peer, bool ok, const std::string& why) {
  const uint64_t acked = transfers_.at(peer).acked;
  Forget(peer);
  if (ok) {
    ++sent_total_;
    retry_at_.erase(peer);
    env_.logger->Info(kNodeCaller, "sent database snapshot", {{"to", Hex(peer.value())}});
  } else {
    retry_at_[peer] = env_.loop->Now() + limits_.retry_after;
    env_.logger->Warn(kNodeCaller, "a database snapshot was not delivered",
                      {{"to", Hex(peer.value())}, {"why", why}, {"delivered-bytes", acked}});
  }
  env_.finished(peer, ok);
}

}  // namespace keelson::server
