#include "storage/mvcc/flush.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "base/try.h"
#include "storage/mvcc/mutants.h"
#include "storage/mvcc/table_files.h"

namespace keelson::storage {
namespace {

absl::Status WriteLatest(const std::vector<VersionPtr>& newest, RecordSink sink) {
  // The sort compares copies of the keys, which lie side by side.
  std::string keys;
  std::vector<std::pair<std::string_view, const Version*>> sorted;
  sorted.reserve(newest.size());
  for (size_t i = 0; i < newest.size(); ++i) {
    if (i + kFetchAhead < newest.size()) FetchVersion(newest[i + kFetchAhead].get(), 2);
    keys.append(sorted.emplace_back(newest[i]->key, newest[i].get()).first);
  }
  std::string_view rest = keys;
  for (auto& [key, version] : sorted) {
    key = rest.substr(0, key.size());
    rest.remove_prefix(key.size());
  }
  std::stable_sort(sorted.begin(), sorted.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  for (size_t i = 0; i < sorted.size(); ++i) {
    if (i + kFetchAhead < sorted.size()) FetchVersion(sorted[i + kFetchAhead].second, 7);
    KEELSON_TRY(sink(sorted[i].first, sorted[i].second->stored_record()));
  }
  return absl::OkStatus();
}

absl::Status WriteUndo(const std::deque<BufferedChange>& changes, int64_t bound, RecordSink sink) {
  std::string key;
  std::string record;
  for (size_t i = 0; i < changes.size(); ++i) {
    if (i + kFetchAhead < changes.size()) {
      FetchVersion(changes[i + kFetchAhead].now.get(), 2);
      FetchVersion(changes[i + kFetchAhead].replaced.get(), 7);
    }
    const BufferedChange& change = changes[i];
    const Revision revision = change.now->mod();
    if (revision.main < bound) continue;
    const Version* replaced = change.replaced.get();
    // Watchers that start at the bound are not shown what its changes have replaced.
    if (revision.main == bound && replaced != nullptr && replaced->mod_revision < bound)
      replaced = nullptr;
    key.clear();
    record.clear();
    AppendUndoKey(revision, &key);
    EncodeUndo(change.head(), replaced, &record);
    KEELSON_TRY(sink(key, record));
  }
  return absl::OkStatus();
}

// Leaves out the values that are dead at the bound already; see IsValueDead.
absl::Status WriteValues(const Generation& generation, int64_t bound, RecordSink sink) {
  if (!generation.may_have_large_values) return absl::OkStatus();
  absl::btree_set<Revision> dead;
  for (const BufferedChange& change : generation.changes) {
    if (change.now->mod_revision > bound) break;
    const Version* const replaced = change.replaced.get();
    if (replaced != nullptr && replaced->is_apart() && replaced->mod_revision < bound)
      dead.insert(replaced->mod());
  }
  for (const BufferedChange& change : generation.changes) {
    const Version& version = *change.now;
    if (version.is_apart() && !dead.contains(version.mod()))
      KEELSON_TRY(sink(ValueKey(version.mod(), version.key), version.value));
  }
  return absl::OkStatus();
}

absl::Status WriteGeneration(const Generation& generation, int64_t bound, TableFiles& files) {
  for (const Family family : {kMeta, kLeases, kLeaseKeys}) {
    KEELSON_TRY(files.Write(
        family, [&](RecordSink sink) { return generation.records->ForEach(family, sink); }));
  }
  if (kMutantAppliedApart) KEELSON_TRY(files.Ingest());
  KEELSON_TRY(
      files.Write(kLatest, [&](RecordSink sink) { return WriteLatest(generation.newest, sink); }));
  KEELSON_TRY(files.Write(
      kUndo, [&](RecordSink sink) { return WriteUndo(generation.changes, bound, sink); }));
  return files.Write(
      kUndo, [&](RecordSink sink) { return WriteValues(generation, bound, sink); },
      generation.of_values);
}

}  // namespace

absl::Status FlushFrozen(WriteBuffer& buffer, int64_t bound) {
  RocksDb& db = buffer.db();
  TableFiles files(&db, db.options().dir);
  absl::Status status = db.CheckFlush();
  if (status.ok()) status = WriteGeneration(buffer.frozen(), bound, files);

  // Until Flushed, the buffer holds a snapshot from before the new files. A compaction that saw it
  // would keep their sequence numbers, and RocksDB would write its result again to remove them.
  db.env().DeferCompactions(true);
  if (status.ok()) status = files.Ingest();
  status.ok() ? buffer.Flushed() : db.Spend(status);
  db.env().DeferCompactions(false);
  return status;
}

}  // namespace keelson::storage
