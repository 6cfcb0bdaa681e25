// Hands every call to Batch, whose header needs RocksDB's.
#include "storage/mvcc/apply_batch.h"

#include "base/try.h"
#include "storage/mvcc/batch.h"

namespace keelson::storage {

ApplyBatch::ApplyBatch(StoreCore* core) : batch_(std::make_unique<Batch>(core)) {}
ApplyBatch::~ApplyBatch() = default;

void ApplyBatch::Expect(std::span<const std::string_view> keys) const { batch_->Expect(keys); }

void ApplyBatch::SetStamp(Stamp stamp) { batch_->SetStamp(std::move(stamp)); }

int64_t ApplyBatch::time_ms() const { return batch_->time_ms(); }

void ApplyBatch::KeepLargeValuesApart() { batch_->KeepLargeValuesApart(); }

void ApplyBatch::BeginRequest() { batch_->BeginRequest(); }

int64_t ApplyBatch::EndRequest() { return batch_->EndRequest(); }

void ApplyBatch::AbortRequest() { batch_->AbortRequest(); }

void ApplyBatch::LimitWork(uint64_t units) { batch_->LimitWork(units); }

bool ApplyBatch::has_work_limit() const { return batch_->has_work_limit(); }

uint64_t ApplyBatch::work() const { return batch_->work(); }

int64_t ApplyBatch::revision() const { return batch_->revision(); }

int64_t ApplyBatch::compact_revision() const { return batch_->compact_revision(); }

int64_t ApplyBatch::db_size() const { return batch_->db_size(); }

absl::StatusOr<KeyValuePtr> ApplyBatch::Get(std::string_view key, int64_t at) {
  return batch_->Get(key, at);
}

absl::StatusOr<std::vector<KeyValuePtr>> ApplyBatch::Range(const KeyRange& range, int64_t at,
                                                           uint64_t limit) {
  return batch_->Range(range, at, limit);
}

absl::StatusOr<int64_t> ApplyBatch::Count(const KeyRange& range, int64_t at) {
  return batch_->Count(range, at);
}

absl::StatusOr<PutResult> ApplyBatch::Put(std::string_view key, std::string_view value,
                                          int64_t lease) {
  return batch_->Put(key, value, lease);
}

absl::StatusOr<KeyValuePtr> ApplyBatch::Delete(std::string_view key) { return batch_->Delete(key); }

absl::Status ApplyBatch::ForEach(const KeyRange& range, PairVisitor visit) {
  return batch_->ForEach(range, visit);
}

absl::StatusOr<int64_t> ApplyBatch::DeleteRange(
    const KeyRange& range, const std::function<void(const KeyValueRef&)>& removed) {
  return batch_->DeleteRange(range, removed);
}

absl::Status ApplyBatch::SetCompactRevision(int64_t revision) {
  return batch_->SetCompactRevision(revision);
}

void ApplyBatch::SkipRevisions(int64_t revisions) { batch_->SkipRevisions(revisions); }

absl::StatusOr<PutResult> ApplyBatch::PutCopy(const KeyValueRef& pair) {
  return batch_->Put(pair.key, pair.value, pair.lease, &pair);
}

absl::Status ApplyBatch::TakeOver(Revision at, std::string_view key, const KeyValue* pair) {
  return batch_->TakeOver(at, key, pair);
}

void ApplyBatch::PutLease(int64_t id, std::string_view record) { batch_->PutLease(id, record); }

void ApplyBatch::DeleteLease(int64_t id) { batch_->DeleteLease(id); }

absl::StatusOr<std::optional<std::string>> ApplyBatch::GetLease(int64_t id) {
  return batch_->GetLease(id);
}

absl::StatusOr<std::vector<std::string>> ApplyBatch::LeaseKeys(int64_t id, std::string_view from,
                                                               size_t limit) {
  return batch_->LeaseKeys(id, from, limit);
}

absl::StatusOr<std::optional<std::string>> ApplyBatch::NextLeaseKey(int64_t id,
                                                                    std::string_view from) {
  KEELSON_TRY_VALUE(keys, batch_->LeaseKeys(id, from, 1));
  if (keys.empty()) return std::nullopt;
  return std::move(keys.front());
}

void ApplyBatch::PutMeta(std::string_view name, std::string_view value) {
  batch_->PutMeta(name, value);
}

void ApplyBatch::DeleteMeta(std::string_view name) { batch_->DeleteMeta(name); }

absl::StatusOr<std::optional<std::string>> ApplyBatch::GetMeta(std::string_view name) {
  return batch_->GetMeta(name);
}

void ApplyBatch::HandOver(uint64_t disk_room) { batch_->HandOver(disk_room); }

void ApplyBatch::KeepInMemory() { batch_->KeepInMemory(); }

bool ApplyBatch::MayHaveChanged(const KeyRange& range) const {
  return batch_->MayHaveChanged(range);
}

bool ApplyBatch::needs_ingest() const { return batch_->needs_ingest(); }

absl::Status ApplyBatch::Ingest() { return batch_->Ingest(); }

absl::Status ApplyBatch::Prepare(raft::EntryId applied, std::optional<std::string> configuration) {
  return batch_->Prepare(applied, std::move(configuration));
}

CommitResult ApplyBatch::Publish() { return batch_->Publish(); }

}  // namespace keelson::storage
