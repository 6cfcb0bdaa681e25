#include "storage/mvcc/store_core.h"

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
