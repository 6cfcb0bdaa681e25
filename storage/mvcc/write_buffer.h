// All that is committed and not flushed, and the changes of the open batch.
//
//   table:    key -> newest version --+--> versions, each stored once and shared
//   changes:  (now, replaced), ... ---+
//
//   Add --> active generation --Freeze--> frozen --flush, Flushed--> files --Release--> cache
//
// A change is in the table before its commit. Readers do not see it, because each of them names a
// revision, and follows the key's history back to it.
//
// Thread rule: one writer at a time (the loop, or the thread of a large batch), one flush beside
// it, and readers on any thread. The lock of a key comes before that of the buffer.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "storage/mvcc/changed_keys.h"
#include "storage/mvcc/codec.h"
#include "storage/mvcc/key_table.h"
#include "storage/mvcc/record_layer.h"
#include "storage/mvcc/rocks_db.h"

namespace keelson::storage {

// What becomes a record of "undo".
struct BufferedChange {
  VersionPtr now;
  VersionPtr replaced;  // null: the key had no record
  uint64_t bytes_before = 0;
  int64_t time_ms = 0;                             // 0: the change has no stamp
  std::shared_ptr<const std::string> author = {};  // null: nobody

  // The buffer notes these for TakeBack: where `replaced` was, and whether `new_keys` has grown.
  enum class Origin : uint8_t { kFiles, kEarlier, kActive };
  Origin origin = Origin::kFiles;
  bool has_listed_key = false;

  UndoHead head() const;
  // By how much the change raises the number of keys.
  int key_delta() const { return (IsLive(now) ? 1 : 0) - (IsLive(replaced) ? 1 : 0); }
};

// What one flush writes.
struct Generation {
  struct ByKey {
    using is_transparent = void;
    static std::string_view KeyOf(std::string_view key) { return key; }
    static std::string_view KeyOf(const VersionPtr& version) { return version->key; }
    bool operator()(const auto& a, const auto& b) const { return KeyOf(a) < KeyOf(b); }
  };

  std::deque<BufferedChange> changes;  // in revision order
  std::vector<VersionPtr> newest;      // one for each changed key; the table has its place
  // The keys that the files may lack. Ranges take the order of all others from the files, so an
  // overwrite sorts nothing.
  absl::btree_set<VersionPtr, ByKey> new_keys;
  std::shared_ptr<RecordLayer> records;
  uint64_t newest_bytes = 0;
  // The bytes of replaced large values that the flush need not write, and of those among them that
  // are not in memory.
  uint64_t older_value_bytes = 0;
  uint64_t absent_value_bytes = 0;
  bool may_have_large_values = false;
  Longevity of_values = Longevity::kShort;
};

class WriteBuffer {
 public:
  explicit WriteBuffer(std::shared_ptr<RocksDb> db);
  RocksDb& db() const { return *db_; }

  // --- the writer ---
  const Generation& active() const { return *active_; }
  // `is_new`: neither the files nor the buffer have a pair of this key.
  void Add(BufferedChange change, bool is_new);
  // Adds a version without a history. It cannot be taken back.
  void TakeOver(VersionPtr version);
  // Removes changes from the end, until `changes` of them are left.
  void TakeBack(size_t changes);
  // REQUIRES: the generation before is flushed, and all changes are committed.
  void Freeze(Longevity of_values = Longevity::kShort);
  // Lets the table evict up to `keys` versions that have been flushed. The flush cannot do that,
  // because its thread has a low priority, and would hold locks that the loop needs.
  // REQUIRES: all changes are committed.
  void Release(size_t keys);
  // The files have changed past the buffer. Forget must follow for each key that has changed.
  // REQUIRES: the buffer is empty.
  void NoteIngestion();
  void Forget(std::string_view key) { KeyTable::Entry(table_, key).Erase(); }

  // --- the flush ---
  const Generation& frozen() const { return *frozen_; }
  // The files have the frozen generation. Frees its history, which takes long.
  void Flushed();

  // --- readers ---
  void Prefetch(std::span<const std::string_view> keys) { table_.Prefetch(keys); }
  // Frees the cache for good, which takes long.
  void EndCache() { table_.EndCache(); }
  // Grows before anything leaves the buffer. What was read from the files at an older count may
  // be outdated, even if the buffer knows nothing newer.
  uint64_t flushes() const { return flushes_.load(); }
  // If this is false, each change of the key that was committed before the call is in the files,
  // or is the one that ListNewKeys shows.
  bool MayHaveChanged(std::string_view key) const {
    return !changed_.empty() && changed_.MayHave(static_cast<uint32_t>(table_.Hash(key)));
  }
  // Returns nothing if only the files can tell, and null if the key has no record at `bound`. The
  // version is above `bound` if the rest of the way back is in the files.
  std::optional<VersionPtr> Find(std::string_view key, Revision bound, bool counts_as_use);
  // The files had `newest` for `key` when the count was `at_flushes`.
  void Remember(std::string_view key, VersionPtr newest, uint64_t at_flushes);
  std::optional<BufferedChange> FindChange(Revision revision) const;
  // Returns the oldest revision in memory; the files have all before it. Unless `from` is one of
  // those, appends up to `limit` changes from there on.
  Revision ListChanges(Revision from, size_t limit, std::vector<BufferedChange>* out) const;
  // Sets `out` to the first `limit` new keys of `range`, each with a version that has created it.
  void ListNewKeys(const KeyRange& range, size_t limit, std::vector<VersionPtr>* out) const;

 private:
  struct FlushedLayer {
    std::weak_ptr<RecordLayer> layer;
    std::shared_ptr<const void> memory;
  };

  BufferedChange::Origin SetNewest(KeyTable::Entry& entry, const VersionPtr& version);
  void CountReplacedValue(const BufferedChange& change, int sign);
  void FreeOldLayers();

  const std::shared_ptr<RocksDb> db_;
  KeyTable table_;
  ChangedKeys changed_;
  std::atomic<uint64_t> flushes_{0};
  std::deque<FlushedLayer> flushed_layers_;  // newest first; for the flush
  std::vector<VersionPtr> releasing_;        // for the writer
  mutable std::mutex mutex_;  // guards all below; of a generation, `changes` and `new_keys`
  std::deque<std::vector<VersionPtr>> unreleased_;
  std::unique_ptr<Generation> active_;
  std::unique_ptr<Generation> frozen_;
};

// The memory that a change or a write to a layer takes besides its bytes on the disk.
inline constexpr uint64_t kBufferOverheadBytes = 100;

}  // namespace keelson::storage
