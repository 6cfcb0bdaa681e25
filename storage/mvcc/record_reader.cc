#include "storage/mvcc/record_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/stored_versions.h"

namespace keelson::storage {

uint64_t HistoryRecord::bytes() const {
  if (buffered == nullptr) return stored.size();
  return head.key.size() + (head.previous_live ? buffered->replaced->value.size() : 0);
}

absl::Status RecordReader::Damaged(std::string_view what) const {
  return absl::DataLossError(db().Describe(what));
}

// The files need no snapshot. They were up to date when the buffer lacked the key, and the history
// leads back from anything that has arrived since.
absl::StatusOr<VersionPtr> RecordReader::ReadLatest(std::string_view key, Cache cache) const {
  const uint64_t flushes = buffer_->flushes();
  if (auto buffered = buffer_->Find(key, bound_, cache == Cache::kFill))
    return FindVersion(*this, *std::move(buffered), bound_);
  KEELSON_TRY_VALUE(stored, StoredVersions(db()).ReadLatest(key));
  if (cache == Cache::kLeave) return FindVersion(*this, std::move(stored), bound_);
  KEELSON_TRY_VALUE(newest, Complete(std::move(stored)));
  buffer_->Remember(key, newest, flushes);
  return FindVersion(*this, std::move(newest), bound_);
}

absl::StatusOr<VersionPtr> RecordReader::ReadUndo(Revision superseded_by,
                                                  std::string_view key) const {
  const StoredVersions files(db());
  std::optional<BufferedChange> change = buffer_->FindChange(superseded_by);
  if (!change) return files.ReadUndo(superseded_by, key);
  if (change->now->key == key) return std::move(change->replaced);
  return files.Damaged("history", superseded_by, key, "belongs to another key");
}

// RocksDB works on 32 keys at a time, and each result pins its block.
size_t RecordReader::Fetch(std::span<const std::string_view> keys) const {
  constexpr size_t kMaxKeys = 32;
  size_t found = 0;
  buffer_->Prefetch(keys);
  while (!keys.empty()) {
    const uint64_t flushes = buffer_->flushes();
    absl::InlinedVector<rocksdb::Slice, kMaxKeys> missing;
    for (; !keys.empty() && missing.size() < kMaxKeys; keys = keys.subspan(1)) {
      if (!keys[0].empty() && !buffer_->Find(keys[0], kNewest, /*counts_as_use=*/true))
        missing.push_back(ToSlice(keys[0]));
    }
    if (missing.empty()) break;
    std::vector<rocksdb::PinnableSlice> records(missing.size());
    std::vector<rocksdb::Status> statuses(missing.size());
    db().db().MultiGet(NewReadOptions(), db().family(kLatest), missing.size(), missing.data(),
                       records.data(), statuses.data());
    for (size_t i = 0; i < missing.size(); ++i) {
      const std::string_view key = ToView(missing[i]);
      if (statuses[i].IsNotFound()) buffer_->Remember(key, nullptr, flushes);
      if (!statuses[i].ok()) continue;
      ++found;
      if (VersionPtr newest = Complete(DecodeVersion(ToView(records[i]), key)).value_or(nullptr))
        buffer_->Remember(key, std::move(newest), flushes);
    }
  }
  return found;
}

// The files of a spill can name a value that the store has not flushed yet.
absl::StatusOr<VersionPtr> RecordReader::Complete(VersionPtr version) const {
  if (version == nullptr || !version->lacks_value()) return version;
  VersionPtr cached =
      buffer_->Find(version->key, kNewest, /*counts_as_use=*/false).value_or(nullptr);
  if (cached != nullptr && cached->mod() == version->mod() && !cached->lacks_value()) return cached;
  if (auto change = buffer_->FindChange(version->mod())) return std::move(change->now);
  return StoredVersions(db()).ReadValue(*version);
}

absl::StatusOr<KeyValuePtr> RecordReader::PairAt(VersionPtr newest, Revision bound) const {
  KEELSON_TRY_VALUE(found, FindVersion(*this, std::move(newest), bound));
  KEELSON_TRY_VALUE(whole, Complete(std::move(found)));
  return PairOf(std::move(whole));
}

absl::StatusOr<std::optional<std::string>> RecordReader::Get(Family family,
                                                             std::string_view key) const {
  KEELSON_CHECK(family != kLatest, "ReadLatest reads versions");
  if (Revision revision; family == kUndo && DecodeUndoKey(key, &revision)) {
    const std::optional<BufferedChange> change = buffer_->FindChange(revision);
    if (!change) return db().Get(kUndo, key);
    std::string record;
    EncodeUndo(change->head(), change->replaced.get(), &record);
    return record;
  }
  KEELSON_TRY_VALUE(own, layer_->Find(family, key, writes_));
  if (own.is_written) return std::move(own.value);
  const RecordLayer::Below below = layer_->below();
  if (below.layer != nullptr) {
    KEELSON_TRY_VALUE(older, below.layer->Find(family, key, RecordLayer::kAllWrites));
    if (older.is_written) return std::move(older.value);
  }
  return db().Get(family, key, below.files.get());
}

absl::StatusOr<bool> RecordReader::VisitHistory(Revision* next, int64_t last,
                                                HistoryVisitor visit) const {
  constexpr size_t kPage = 64;
  const Revision end{last + 1, 0};
  for (std::vector<BufferedChange> page; *next < end; page.clear()) {
    const Revision oldest = buffer_->ListChanges(*next, kPage, &page);
    if (*next < oldest) {
      KEELSON_TRY_VALUE(has_ended, VisitStored(next, std::min(oldest, end), visit));
      if (!has_ended) return false;
      continue;
    }
    if (page.empty()) break;
    for (const BufferedChange& change : page) {
      *next = change.now->mod();
      if (*next >= end) break;
      KEELSON_TRY_VALUE(is_taken, visit({*next, change.head(), &change}));
      if (!is_taken) return false;
      ++next->sub;
    }
  }
  *next = end;
  return true;
}

absl::StatusOr<bool> RecordReader::VisitStored(Revision* next, Revision end,
                                               HistoryVisitor visit) const {
  const std::string end_key = UndoKey(end);
  const rocksdb::Slice upper_bound = end_key;
  rocksdb::ReadOptions read = NewReadOptions();
  read.iterate_upper_bound = &upper_bound;
  read.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> it(db().db().NewIterator(read, db().family(kUndo)));
  for (it->Seek(UndoKey(*next)); it->Valid(); it->Next()) {
    UndoHead head;
    if (!DecodeUndoKey(ToView(it->key()), next) || !DecodeUndoHead(ToView(it->value()), &head))
      return Damaged("a history record is damaged");
    KEELSON_TRY_VALUE(is_taken, visit({*next, head, nullptr, ToView(it->value())}));
    if (!is_taken) return false;
  }
  KEELSON_TRY(db().CheckRead(it->status(), "history"));
  *next = end;
  return true;
}

absl::StatusOr<VersionPtr> RecordReader::ReplacedBy(const HistoryRecord& record) const {
  if (record.buffered != nullptr) return record.buffered->replaced;
  UndoHead head;
  VersionPtr replaced;
  if (!DecodeUndo(record.stored, &head, &replaced)) return Damaged("a history record is damaged");
  return replaced;
}

}  // namespace keelson::storage
