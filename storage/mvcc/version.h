// The chain of versions of one key, newest first, and how to find an old one in O(log n) steps.
//
// The newest version of a key lies in the column family "latest" under the key. When revision r
// supersedes a version, that version moves to "undo" under r. So the version before v is at
// undo[v.mod]: the chain needs no index. To reach far versions fast each one also carries a jump
// to an older one, chosen as in Myers, "An applicative random-access stack" (1983): the chain is
// cut into complete binary trees whose sizes are a skew-binary number of the chain's length.
//
//   new version u over p:  trees at p and at jump(p) equally large?
//       yes: u joins them, jump(u) = jump(jump(p))      no: u is a tree of its own, jump(u) = p
//
// The newest version holds the roots of all trees (`jumps`, nearest first), so that pushing needs
// no read; an undo record keeps only the first.
//
// Values, safe on any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "base/check.h"
#include "storage/mvcc/ref_ptr.h"
#include "storage/mvcc/types.h"

namespace keelson::storage {

// Points to an older version of the same key.
struct Jump {
  Revision stored_at;  // its key in undo: the revision that superseded it
  Revision mod;        // its own revision
  uint64_t depth = 0;  // its position in the chain, the oldest is 1
  bool operator==(const Jump&) const = default;
};

using Jumps = absl::InlinedVector<Jump, 16>;

// Later than every change.
inline constexpr Revision kNewest{INT64_MAX, INT64_MAX};

// One allocation, made by codec.h: these fields, the key, and the record of "latest", which ends
// with the value. A tombstone has only a key and a revision.
struct Version : SharedPair {
  // Flags in the first byte of the record.
  static constexpr uint8_t kDeleted = 1;
  static constexpr uint8_t kApart = 16;

  uint32_t sub = 0;

  Revision mod() const { return {mod_revision, sub}; }
  std::string_view record() const { return {key.data() + key.size(), value.data() + value.size()}; }
  bool deleted() const { return (record().front() & kDeleted) != 0; }
  // The files keep the value apart from the record (large_values.h).
  bool is_apart() const { return (record().front() & kApart) != 0; }
  // Such a version comes from the files without its value. See RecordReader::Complete.
  bool lacks_value() const { return value.empty() && is_apart(); }
  std::string_view stored_record() const {
    return record().substr(0, record().size() - (is_apart() ? value.size() : 0));
  }
};

using VersionPtr = RefPtr<Version>;

// Versions lie scattered in memory, so a loop over them fetches one that it needs soon.
inline constexpr size_t kFetchAhead = 8;

// Fetches the first `lines` cache lines of a version, which may be null.
inline void FetchVersion(const Version* version, size_t lines) {
  for (size_t line = 0; version != nullptr && line < lines; ++line)
    __builtin_prefetch(reinterpret_cast<const char*>(version) + 64 * line);
}

inline bool IsLive(const VersionPtr& version) { return version != nullptr && !version->deleted(); }

// Null for a tombstone.
inline KeyValuePtr PairOf(VersionPtr version) {
  if (!IsLive(version)) return nullptr;
  KEELSON_CHECK(!version->lacks_value(), "a pair leaves the store with its value");
  return version;
}

// Depth and jumps of a version at `mod` that supersedes `parent` (may be null). What a store
// compacted at `compact_revision` can no longer reach is forgotten.
struct ChainPosition {
  uint64_t depth = 1;
  Jumps jumps;
};
ChainPosition PushVersion(const Version* parent, Revision mod, int64_t compact_revision);

// Where superseded versions are read from.
class UndoSource {
 public:
  // The version that `superseded_by` superseded, null where the key did not exist before.
  // DataLoss where there is no such record or it belongs to another key.
  virtual absl::StatusOr<VersionPtr> ReadUndo(Revision superseded_by,
                                              std::string_view key) const = 0;

 protected:
  ~UndoSource() = default;
};

// The undo record to read next on the way from `version`, which is above `bound`, back to it.
Revision StepBack(const Version& version, Revision bound);

// The newest version of a key with mod <= `bound`, null where there is none. `newest` may be null.
// REQUIRES: bound.main >= the compaction revision of the source.
absl::StatusOr<VersionPtr> FindVersion(const UndoSource& source, VersionPtr newest, Revision bound);

// Logical bytes of a version or undo record besides key and value.
inline constexpr uint64_t kRecordOverheadBytes = 48;

}  // namespace keelson::storage
