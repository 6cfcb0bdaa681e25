#include "storage/mvcc/store_core.h"

#include <algorithm>
#include <utility>

#include "storage/mvcc/view_state.h"

namespace keelson::storage {

RecordReader StoreCore::reader() const {
  return handed_over ? view->reader() : RecordReader(buffer.get(), state.revision);
}

void StoreCore::SaveState(const StoreState& at, CountIndex::Sink meta) {
  counts.Save(at.applied.index.value(), db->retention().droppable_below(), meta);
  meta(kStateKey, EncodeState(at));
}

void StoreCore::CompleteGeneration() {
  SaveState(state, [this](std::string_view key, std::optional<std::string> value) {
    buffer->active().records->Set(kMeta, key, std::move(value));
  });
}

void StoreCore::NoteCommit() {
  // A commit that changes nothing counts, too, so that a flush lets its log go.
  constexpr uint64_t kCommitBytes = 40;
  const Generation& active = buffer->active();
  const uint64_t present = active.newest_bytes + active.records->bytes();
  const uint64_t history = state.undo_bytes - undo_bytes_at_flush;
  const uint64_t objects = active.changes.size() + active.records->writes();
  flush_bytes = present + std::min(history - active.older_value_bytes,
                                   state.undo_bytes - state.dropped_bytes);
  *unflushed_bytes = present + history - active.absent_value_bytes +
                     objects * kBufferOverheadBytes + ++unflushed_commits * kCommitBytes;
}

void StoreCore::NoteFlush() {
  *unflushed_bytes = flush_bytes = unflushed_commits = 0;
  undo_bytes_at_flush = state.undo_bytes;
  view = nullptr;  // It would keep the files as they were before.
}

void StoreCore::ResetGaps(int64_t revision) const {
  db->gaps(kLatest).Reset(revision);
  db->gaps(kLeaseKeys).Reset(revision);
}

}  // namespace keelson::storage
