// How a batch that outgrows its memory moves to the disk, and from there into the store.
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/batch.h"
#include "storage/mvcc/flush.h"
#include "storage/mvcc/merged_scan.h"

namespace keelson::storage {
namespace {

constexpr uint64_t kPendingOverheadBytes = 1024;  // of a change, besides its key and old value

}  // namespace

absl::Status Batch::SpillIfLarge() {
  if (spill_room_ == 0 || !spill_failure_.ok()) return spill_failure_;
  const uint64_t bytes =
      state_.undo_bytes - pending(0).bytes_before + pending_count() * kPendingOverheadBytes;
  if (bytes >= core_->db->options().spill_bytes) spill_failure_ = SpillPending();
  return spill_failure_;
}

absl::Status Batch::OpenSpill() {
  KEELSON_CHECK(core_->handed_over && taken_over_.empty(), "only requests beside the loop spill");
  KEELSON_TRY_VALUE(spill, Spill::Open(core_->db.get(), spill_room_));
  spill_ = std::move(spill);
  for (size_t i = 0; i < pending_count(); ++i) spill_->buffer()->Add(pending(i), /*is_new=*/true);
  buffer_->TakeBack(first_pending_);
  buffer_ = spill_->buffer();
  first_pending_ = 0;
  return absl::OkStatus();
}

absl::Status Batch::SpillPending() {
  if (spill_ == nullptr) KEELSON_TRY(OpenSpill());
  TotalPending();
  for (const auto& [key, value] : attachments_.map()) spill_->Set(kLeaseKeys, key, value);
  absl::Status status = spill_->Settle(state_.undo_bytes - core_->state.undo_bytes);
  ForgetPending();
  return status;
}

void Batch::ForgetPending() {
  first_pending_ = buffer_->active().changes.size();
  ordered_ = {};
  attachments_ = {};
}

void Batch::CloseSpill() {
  buffer_ = core_->buffer.get();
  ForgetPending();
  spill_ = nullptr;
}

// The spill does not tell requests apart, so only the first one can be taken back.
void Batch::AbortSpilled() {
  KEELSON_CHECK(spill_ != nullptr, "the changes of a request are pending unless they have spilled");
  if (state_.revision != base_revision_) {
    spill_failure_.Update(absl::DataLossError(
        core_->db->Describe("a large change has failed after its first revision")));
  }
  CloseSpill();
  result_.spilled.reset();
}

absl::Status Batch::PrepareSpilled() {
  KEELSON_TRY(SpillPending());
  stage_ = Stage::kPrepared;
  // The state before the batch is flushed first, and a crash may leave just that.
  core_->CompleteGeneration();
  KEELSON_TRY(NoteSpilled());
  if (!spill_->fits()) {
    // A delete must work on a disk that is nearly full: a compaction can free the room afterwards.
    KEELSON_TRY(spill_->CopyTo(core_->buffer.get()));
    CloseSpill();
    WriteRecords();
    return absl::OkStatus();
  }
  WriteRecords();
  core_->SaveState(state_, [this](std::string_view key, const RawOverlay::Value& value) {
    spill_->Set(kMeta, key, value);
  });
  return spill_->Export();
}

absl::Status Batch::NoteSpilled() {
  KEELSON_TRY(spill_->ForEach(kLeaseKeys, [this](std::string_view key, Spill::Value value) {
    core_->db->gaps(kLeaseKeys).Note(key, value.has_value(), state_.revision);
    return absl::OkStatus();
  }));
  return spill_->ForEachChange([this](const HistoryRecord& record) {
    const UndoHead& head = record.head;
    if (head.change_deleted == head.previous_live) NoteKey(head.key, !head.change_deleted);
    return absl::OkStatus();
  });
}

absl::Status Batch::Ingest() {
  KEELSON_CHECK(stage_ == Stage::kPrepared && spill_ != nullptr, "Prepare has left files");
  KEELSON_TRY(core_->db->CheckFlush());
  core_->buffer->Freeze();
  KEELSON_TRY(FlushFrozen(*core_->buffer,
                          core_->db->retention().BoundOfFlush(core_->state.compact_revision)));
  // RocksDB 7.8 can choose too low a level for a file if a compaction begins and ends meanwhile.
  core_->db->env().DeferCompactions(true);
  const absl::Status status = spill_->Ingest();
  core_->db->env().DeferCompactions(false);
  KEELSON_TRY(status);
  KEELSON_TRY(ForgetIngested());
  CloseSpill();
  ingested_ = true;
  return absl::OkStatus();
}

// The other keys stay in the cache.
absl::Status Batch::ForgetIngested() {
  WriteBuffer& buffer = *core_->buffer;
  buffer.NoteIngestion();
  const auto forget = [&buffer](const HistoryRecord& record) {
    buffer.Forget(record.head.key);
    return true;
  };
  Revision next{base_revision_ + 1, 0};
  return RecordReader(&buffer).VisitHistory(&next, state_.revision, forget).status();
}

bool Batch::MayHaveChanged(const KeyRange& range) const {
  return spill_ == nullptr || MergedScan(spill_->reader(), kLatest, range).Next().value_or(true);
}

}  // namespace keelson::storage
