// How a batch that outgrows its memory moves to the disk, and from there into the store.
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/batch.h"

namespace keelson::storage {
namespace {

constexpr uint64_t kPendingOverheadBytes = 1024;  // of a change, besides its key and old value

}  // namespace

absl::Status Batch::SpillIfLarge() {
  if (spill_room_ == 0 || !spill_failure_.ok()) return spill_failure_;
  const uint64_t bytes =
      state_.undo_bytes - pending_.front().bytes_before + pending_.size() * kPendingOverheadBytes;
  if (bytes >= core_->db->options().spill_bytes) spill_failure_ = SpillPending();
  return spill_failure_;
}

absl::Status Batch::SpillPending() {
  KEELSON_CHECK(core_->handed_over && taken_over_.empty(), "only requests beside the loop spill");
  if (spill_ == nullptr) {
    KEELSON_TRY_VALUE(spill, Spill::Open(core_->db.get(), spill_room_));
    spill_ = std::move(spill);
    result_.spilled = SpilledChanges{.first_revision = base_revision_ + 1};
  }
  NoteStamp();
  rocksdb::WriteBatch out(GuessEncodedBytes());
  EncodeLatest(&out);
  EncodeChanges(&out);
  EncodeRaw(kLeaseKeys, attachments_, &out);
  for (const PendingChange& pending : pending_) result_.spilled->totals.Add(pending.change);
  ForgetPending();
  return spill_->Add(out);
}

void Batch::ForgetPending() {
  log_.clear();
  pending_.clear();
  overlay_.Clear();
  attachments_ = {};
}

// The spill does not tell requests apart, so only the first one can be taken back.
void Batch::AbortSpilled() {
  if (state_.revision != base_revision_) {
    spill_failure_.Update(absl::DataLossError(
        core_->db->Describe("a large change has failed after its first revision")));
  }
  ForgetPending();
  stamps_.clear();
  superseded_bytes_ = 0;
  spill_ = nullptr;
  result_.spilled.reset();
}

absl::Status Batch::PrepareSpilled() {
  KEELSON_TRY(SpillPending());
  prepared_ = true;
  // The state before the batch is flushed first, and a crash may leave just that.
  KEELSON_TRY(core_->CompleteMemtables());
  KEELSON_TRY(NoteSpilled());
  rocksdb::WriteBatch out;
  EncodeRecords(&out);
  core_->counts.Save(*core_->db, state_.applied.index.value(),
                     core_->db->retention().droppable_below(), &out);
  KEELSON_TRY(spill_->Add(out));
  if (spill_->fits()) return spill_->Export();
  // A delete must work on a disk that is nearly full: a compaction can free the room afterwards.
  out.Clear();
  KEELSON_TRY(spill_->CopyTo(&out));
  spill_ = nullptr;
  written_bytes_ = out.GetDataSize();
  return core_->db->Write(&out);
}

absl::Status Batch::NoteSpilled() {
  result_.revision = state_.revision;
  core_->recent.Clear();
  for (const auto& [key, record] : leases_.map()) core_->recent_leases.Note(key, record);
  KEELSON_TRY(spill_->ForEach(kLeaseKeys, [this](std::string_view key, Spill::Value value) {
    core_->db->gaps(kLeaseKeys).Note(key, value.has_value(), state_.revision);
    return absl::OkStatus();
  }));
  return spill_->ForEach(kUndo, [this](std::string_view, Spill::Value value) {
    UndoHead head;
    if (!DecodeUndoHead(*value, &head)) return spill_->reader().Damaged("a record is damaged");
    if (head.change_deleted == head.previous_live) NoteKey(head.key, !head.change_deleted);
    return absl::OkStatus();
  });
}

absl::Status Batch::Ingest() {
  KEELSON_CHECK(prepared_ && spill_ != nullptr, "Prepare has left files to ingest");
  KEELSON_TRY(core_->db->FlushHere());
  KEELSON_TRY(spill_->Ingest());
  spill_ = nullptr;
  ingested_ = true;
  return absl::OkStatus();
}

bool Batch::MayHaveChanged(const KeyRange& range) const {
  if (spill_ == nullptr) return true;
  for (const PendingChange& pending : pending_) {
    if (range.Contains(pending.change.now->key)) return true;
  }
  const auto it = spill_->reader().Iterate(kLatest, nullptr, /*bulk=*/true);
  it->Seek(range.begin);
  return it->Valid() ? range.Contains(ToView(it->key())) : !it->status().ok();
}

}  // namespace keelson::storage
