// Turns a batch into one WriteBatch and makes it the store's state.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/batch.h"
#include "storage/mvcc/view_state.h"

namespace keelson::storage {
namespace {

constexpr int64_t kBalanceKeysPerCommit = 64;
constexpr int64_t kBalanceKeysPerNewKey = 4;
constexpr size_t kFramingBytesGuess = 160;  // of a change, besides keys and values
constexpr uint64_t kHoldUpToBytes = kNeverFullMemtable / 8;

}  // namespace

absl::Status Batch::Prepare(raft::EntryId applied, std::optional<std::string> configuration) {
  KEELSON_CHECK(!request_open_ && !prepared_, "requests end before the commit");
  KEELSON_CHECK(applied.index >= state_.applied.index, "the applied index only grows");
  KEELSON_TRY(spill_failure_);
  state_.applied = applied;
  configuration_ = std::move(configuration);
  lease_keys_ = nullptr;
  if (spill_ != nullptr) return PrepareSpilled();
  // While a view lives no new version can be held, so the store drops its own view.
  if (!core_->handed_over) core_->view = nullptr;
  const size_t bytes = GuessEncodedBytes();
  if (auto status = StopHoldingIfMuch(bytes); !status.ok()) return status;
  rocksdb::WriteBatch out(bytes);
  EncodeLatest(&out);
  EncodeChanges(&out);
  EncodeRaw(kLeaseKeys, attachments_, &out);
  EncodeRecords(&out);
  prepared_ = true;
  absl::Status status = core_->db->Write(&out);
  if (!status.ok()) return status;
  written_bytes_ = out.GetDataSize();
  NoteChanges();
  NoteLatest();
  for (const auto& [key, record] : leases_.map()) core_->recent_leases.Note(key, record);
  return core_->counts.Balance(
      *core_->db,
      kBalanceKeysPerCommit + kBalanceKeysPerNewKey * static_cast<int64_t>(result_.changes.size()));
}

CommitResult Batch::Publish() {
  KEELSON_CHECK(prepared_ && spill_ == nullptr, "what is published was written");
  prepared_ = false;
  core_->handed_over = false;
  core_->unflushed_bytes += written_bytes_;
  core_->spared_bytes += spared_bytes_;
  core_->superseded_bytes += superseded_bytes_;
  if (configuration_) core_->configuration = *std::move(configuration_);
  core_->state = state_;
  if (ingested_) core_->NoteFlush();
  core_->key_count = core_->counts.total();
  core_->view = nullptr;
  return std::move(result_);
}

size_t Batch::GuessEncodedBytes() const {
  size_t bytes = kFramingBytesGuess;
  for (const PendingChange& pending : pending_) {
    const Change& change = pending.change;
    bytes += kFramingBytesGuess + 2 * change.now->key.size() + change.now->value.size();
    if (change.prev != nullptr) bytes += change.prev->value.size();
  }
  return bytes;
}

// A memtable that is full is flushed by RocksDB itself, without PrepareFlush. Long before that
// nothing is held any more.
absl::Status Batch::StopHoldingIfMuch(size_t batch_bytes) {
  const uint64_t unflushed = core_->unflushed_bytes - core_->spared_bytes + batch_bytes;
  return unflushed > kHoldUpToBytes ? core_->WriteHeld(UINT64_MAX) : absl::OkStatus();
}

void Batch::EncodeLatest(rocksdb::WriteBatch* out) {
  std::vector<const Entry*> written;
  for (Entry& entry : overlay_.in_order_of_arrival()) {
    if (!entry.changed) continue;
    entry.held =
        entry.recent != nullptr && !entry.version->deleted() && core_->held->MayHold(entry.key);
    if (!entry.held) written.push_back(&entry);
  }
  std::sort(written.begin(), written.end(),
            [](const Entry* a, const Entry* b) { return a->key < b->key; });
  std::string value;
  rocksdb::ColumnFamilyHandle* latest = core_->db->family(kLatest);
  for (const Entry* entry : written) {
    value.clear();
    EncodeVersion(*entry->version, &value);
    out->Put(latest, entry->key, value);
  }
}

void Batch::EncodeChanges(rocksdb::WriteBatch* out) {
  std::string key;
  std::string value;
  rocksdb::ColumnFamilyHandle* undo = core_->db->family(kUndo);
  const Stamp* stamp = nullptr;
  auto next_stamp = stamps_.begin();
  for (const PendingChange& pending : pending_) {
    while (next_stamp != stamps_.end() && next_stamp->first <= pending.change.rev.main) {
      stamp = next_stamp->second.time_ms != 0 ? &next_stamp->second : nullptr;
      ++next_stamp;
    }
    key.clear();
    value.clear();
    AppendUndoKey(pending.change.rev, &key);
    EncodeUndo(pending.change.deleted, pending.bytes_before, pending.change.now->key,
               pending.previous.get(), &value, pending.change.rev.sub == 0 ? stamp : nullptr);
    out->Put(undo, key, value);
    NoteSuperseded(pending);
  }
}

// A version that is unflushed in "latest" and hidden from now on is not flushed at all.
void Batch::NoteSuperseded(const PendingChange& pending) {
  if (pending.previous == nullptr || pending.previous->deleted()) return;
  const int64_t main = pending.previous->mod.main;
  if (main <= core_->revision_at_flush || main > base_revision_) return;
  superseded_bytes_ += pending.previous->kv->key.size() + pending.previous->kv->value.size();
}

void Batch::EncodeRaw(Family family, const RawOverlay& overlay, rocksdb::WriteBatch* out) const {
  rocksdb::ColumnFamilyHandle* handle = core_->db->family(family);
  for (const auto& [key, value] : overlay.map()) {
    if (value) {
      out->Put(handle, key, *value);
    } else {
      out->Delete(handle, key);
    }
  }
}

void Batch::EncodeRecords(rocksdb::WriteBatch* out) const {
  EncodeRaw(kLeases, leases_, out);
  EncodeRaw(kMeta, meta_, out);
  rocksdb::ColumnFamilyHandle* meta = core_->db->family(kMeta);
  if (configuration_) out->Put(meta, ToSlice(kConfigurationKey), *configuration_);
  out->Put(meta, ToSlice(kStateKey), EncodeState(state_));
}

void Batch::NoteKey(std::string_view key, bool exists) {
  core_->counts.Add(key, exists ? 1 : -1, state_.revision);
  core_->db->gaps(kLatest).Note(key, exists, state_.revision);
}

void Batch::NoteChanges() {
  result_.revision = state_.revision;
  result_.changes.reserve(pending_.size());
  // Before the requests, which may remove these keys again.
  for (const auto& [key, more] : taken_over_) core_->counts.Add(key, more, state_.revision);
  for (PendingChange& pending : pending_) {
    Change& change = pending.change;
    const int delta = (change.deleted ? 0 : 1) - (change.prev != nullptr ? 1 : 0);
    if (delta != 0) NoteKey(change.now->key, delta > 0);
    result_.changes.push_back(std::move(change));
  }
  pending_.clear();
  for (const auto& [key, value] : attachments_.map()) {
    core_->db->gaps(kLeaseKeys).Note(key, value.has_value(), state_.revision);
  }
  // Keys that are taken over come without a revision of their own.
  if (!taken_over_.empty()) core_->ResetGaps(state_.revision + 1);
}

void Batch::NoteLatest() {
  for (Entry& entry : overlay_.in_order_of_arrival()) {
    if (!entry.changed) continue;
    if (entry.held) {
      written_bytes_ += HeldVersions::BytesOf(*entry.version);
      spared_bytes_ +=
          core_->held->Hold(*entry.recent->version, entry.version, &entry.recent->held_at);
    } else {
      spared_bytes_ += core_->held->Release(entry.key, state_.revision);
    }
    core_->recent.Note(entry.key, std::move(entry.version), entry.recent);
  }
  overlay_.Clear();
  core_->recent.Forget();
}

}  // namespace keelson::storage
