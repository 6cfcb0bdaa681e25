#include "storage/mvcc/store_core.h"

#include <utility>

#include "base/try.h"
#include "rocksdb/write_batch.h"
#include "storage/mvcc/mutants.h"
#include "storage/mvcc/record_reader.h"

namespace keelson::storage {

absl::Status StoreCore::WriteHeld(uint64_t max_bytes) {
  rocksdb::WriteBatch batch;
  std::string value;
  for (const VersionPtr& version : held->TakeSome(state.revision, max_bytes)) {
    value.clear();
    EncodeVersion(*version, &value);
    batch.Put(db->family(kLatest), version->kv->key, value);
  }
  if (batch.Count() == 0 || kMutantHeldNotFlushed) return absl::OkStatus();
  return db->Write(&batch);
}

absl::Status StoreCore::CompleteMemtables() {
  KEELSON_TRY(WriteHeld(UINT64_MAX));
  rocksdb::WriteBatch batch;
  counts.Save(*db, state.applied.index.value(), db->retention().droppable_below(), &batch);
  return db->Write(&batch);
}

std::shared_ptr<HeldVersions> StoreCore::NoteFlush() {
  unflushed_bytes = 0;
  spared_bytes = 0;
  undo_bytes_at_flush = state.undo_bytes;
  revision_at_flush = state.revision;
  superseded_bytes = 0;
  return std::exchange(held, std::make_shared<HeldVersions>(db->options().held_keys));
}

void StoreCore::ResetGaps(int64_t revision) const {
  db->gaps(kLatest).Reset(revision);
  db->gaps(kLeaseKeys).Reset(revision);
}

absl::StatusOr<KeyValuePtr> StoreCore::GetNewest(std::string_view key) {
  if (const RecentVersions::Slot* const slot = recent.Find(key)) return slot->version->kv;
  auto version = RecordReader(db.get(), nullptr, held.get(), state.revision).ReadLatest(key);
  if (!version.ok()) return version.status();
  KeyValuePtr pair = *version == nullptr ? nullptr : (*version)->kv;
  // Reading a few large values must not evict all other keys.
  if (pair != nullptr && pair->value.size() <= db->options().recent_bytes / 64) {
    recent.Note(key, *std::move(version));
    recent.Forget();
  }
  return pair;
}

}  // namespace keelson::storage
