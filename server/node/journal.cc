#include "server/node/journal.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "base/check.h"

namespace keelson::server {

Journal::Journal(storage::Wal* wal, Runner* runner, const Loop* loop, Events events)
    : wal_(wal), runner_(runner), loop_(loop), events_(std::move(events)) {}

void Journal::Add(raft::PersistBatch batch, std::vector<raft::Message> after) {
  KEELSON_CHECK(batch.seq == last_added_ + 1, "batches come in order");
  last_added_ = batch.seq;
  if (!after.empty()) waiting_.push_back({batch.seq, std::move(after)});
  if (marker_done_ && batch.hard_state) {
    batch.hard_state->commit = std::max(batch.hard_state->commit, marker_commit_);
  }
  wal_->Append(std::move(batch));
}

void Journal::Retry() {
  waits_for_room_ = false;
  Kick();
}

void Journal::Kick() {
  if (writing_since_ || waits_for_room_) return;
  auto job = wal_->TakeWrite();
  if (job == nullptr) return;
  writing_since_ = loop_->Now();
  // The runner's functions are copied, the job is not.
  auto held = std::make_shared<Write>();
  held->job = std::move(job);
  if (!StartFromLoop(held)) RunOnLane(held);
}

// Large groups are encoded beside the loop, and stay in the page cache for members that lag. So do
// the small ones between them: after a direct write the cache has to read its page again.
bool Journal::StartFromLoop(const std::shared_ptr<Write>& write) {
  constexpr uint64_t kSmallBytes = 32 << 10;
  constexpr int kSmallInARow = 16;
  stay_on_lane_ = write->job->bytes() > kSmallBytes ? kSmallInARow : std::max(stay_on_lane_ - 1, 0);
  if (stay_on_lane_ > 0) return false;
  return write->job->Start(lifetime_.IfAlive([this, write, began = loop_->LiveMicros()] {
    if (!write->job->has_run()) return RunOnLane(write);
    write->took = std::chrono::microseconds(loop_->LiveMicros() - began);
    Written(std::move(*write));
  }));
}

void Journal::RunOnLane(const std::shared_ptr<Write>& write) {
  RunBeside(
      *runner_, Runner::Lane::kWal, lifetime_,
      [write, loop = loop_] {
        const uint64_t began = loop->LiveMicros();
        (void)write->job->Run();
        write->took = std::chrono::microseconds(loop->LiveMicros() - began);
      },
      [this, write] { Written(std::move(*write)); });
}

void Journal::Upkeep(storage::Wal::Growth growth) {
  auto job = wal_->TakeUpkeep(growth);
  if (job == nullptr) return;
  auto held = std::make_shared<std::unique_ptr<storage::WalUpkeep>>(std::move(job));
  RunBeside(
      *runner_, Runner::Lane::kSegments, lifetime_, [held] { (void)(*held)->Run(); },
      [this, held] {
        const absl::Status status = wal_->UpkeepDone(std::move(*held));
        if (!status.ok() && !absl::IsResourceExhausted(status)) events_.on_failed(status);
      });
}

void Journal::Written(Write write) {
  writing_since_.reset();
  const absl::Status status = wal_->WriteDone(std::move(write.job));
  if (absl::IsResourceExhausted(status)) {
    waits_for_room_ = true;
    return events_.on_no_space();
  }
  if (!status.ok()) return events_.on_failed(status);
  events_.on_synced(write.took);
  if (marker_done_) std::exchange(marker_done_, nullptr)();
}

std::optional<Journal::Completed> Journal::TakeCompleted() {
  if (wal_->complete_seq() <= completed_) return std::nullopt;
  Completed completed;
  completed.seq = completed_ = wal_->complete_seq();
  for (; !waiting_.empty() && waiting_.front().seq <= completed_; waiting_.pop_front()) {
    std::vector<raft::Message>& after = waiting_.front().after;
    std::move(after.begin(), after.end(), std::back_inserter(completed.released));
  }
  return completed;
}

void Journal::TellIfIdle() {
  if (!idle()) return;
  auto tasks = std::exchange(when_idle_, {});
  for (auto& task : tasks) task();
}

void Journal::SaveMarker(raft::EntryId snapshot, const raft::HardState& hard_state,
                         std::function<void()> done) {
  KEELSON_CHECK(idle() && !marker_done_, "a marker comes after everything before it");
  wal_->SaveSnapshotMarker(snapshot, hard_state);
  marker_commit_ = hard_state.commit;
  marker_done_ = std::move(done);
  Kick();
}

void Journal::WhenIdle(std::function<void()> task) {
  if (idle()) return task();
  when_idle_.push_back(std::move(task));
}

}  // namespace keelson::server
