// Byte formats of what the store keeps in RocksDB. See README.md.
//
// Decoders check every length; they return false on bytes that are not of this format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.h"
#include "storage/mvcc/stamp.h"
#include "storage/mvcc/version.h"

namespace keelson::storage {

// A store has the first format until a request carries a time, and the second until it keeps large
// values apart.
inline constexpr uint32_t kFirstFormatVersion = 1;
inline constexpr uint32_t kTimelineFormatVersion = 2;
inline constexpr uint32_t kFormatVersion = 3;

// --- keys --------------------------------------------------------------------------------------
// undo: main (8 bytes, big endian), sub (4 bytes, big endian): byte order is revision order.
inline constexpr size_t kUndoKeyBytes = 12;
std::string UndoKey(Revision revision);
void AppendUndoKey(Revision revision, std::string* out);
bool DecodeUndoKey(std::string_view bytes, Revision* revision);

// Large values, in undo: a byte that no revision begins with, the revision as above, and the key.
std::string ValueKey(Revision written, std::string_view key);
inline bool IsValueKey(std::string_view bytes) { return bytes.starts_with('\xff'); }
bool DecodeValueKey(std::string_view bytes, Revision* written, std::string_view* key);

// leases: id (8 bytes, big endian). lease_keys: the same followed by the attached key.
std::string LeaseRecordKey(int64_t id);
bool DecodeLeaseRecordKey(std::string_view bytes, int64_t* id);
std::string LeaseAttachmentKey(int64_t id, std::string_view key);

// meta: one letter says what it is.
inline constexpr std::string_view kStateKey = "s";
inline constexpr std::string_view kConfigurationKey = "c";
inline constexpr std::string_view kCountHeaderKey = "n";
inline constexpr std::string_view kCountBucketPrefix = "k";  // + first key of the bucket
inline constexpr std::string_view kBlobPrefix = "b";         // + name

// --- values ------------------------------------------------------------------------------------
// The value in latest is Version::stored_record. `pair` was written as change `sub` of its
// revision.
VersionPtr MakeVersion(const KeyValueRef& pair, int64_t sub, const ChainPosition& position,
                       bool is_apart = false);
VersionPtr MakeTombstone(std::string_view key, Revision mod, const ChainPosition& position);
// Returns null for other bytes.
VersionPtr DecodeVersion(std::string_view bytes, std::string_view key);
// Returns null if the record of `version`, which lacks its value, names another size.
VersionPtr AddValue(const Version& version, std::string_view value);
// The size of the value, even if the version lacks it.
uint64_t ValueBytes(const Version& version);
// Reads the depth and the first `max_jumps` jumps.
void ReadPosition(const Version& version, size_t max_jumps, ChainPosition* position);
// Only what a scan needs to tell whether the record counts, without copying the value.
struct VersionHead {
  Revision mod;
  bool deleted = false;
  bool is_apart = false;
};
bool DecodeVersionHead(std::string_view bytes, VersionHead* head);
// Whether the record is a sound tombstone of `revision` or an earlier one.
bool IsDeletedBy(std::string_view bytes, int64_t revision);
// The pair of a record that is no tombstone, without copying anything. A value that is apart may be
// missing.
bool DecodePair(std::string_view bytes, std::string_view key, KeyValueRef* pair);

// The value in undo: a head, and the version that the change has replaced.
struct UndoHead {
  bool change_deleted = false;  // the change was a delete
  bool previous_live = false;   // a pair was replaced
  uint64_t bytes_before = 0;    // logical bytes of all undo records before this one, ever
  std::string_view key = {};    // into the decoded bytes
  int64_t time_ms = 0;          // 0: the record has no stamp.
  std::string_view author = {};
};
// `previous` is null if the key had no record. Of its position, only the first jump is kept.
void EncodeUndo(const UndoHead& head, const Version* previous, std::string* out);
bool DecodeUndo(std::string_view bytes, UndoHead* head, VersionPtr* previous);
bool DecodeUndoHead(std::string_view bytes, UndoHead* head);
// The same record without the version that it replaced, for a compaction at revision `main`. False
// where there is none, or where it is of that revision itself and so the value of another change.
bool EncodeUndoWithoutPrevious(std::string_view undo, int64_t main, std::string* out);

// The store's own state; written with every flush.
struct StoreState {
  raft::EntryId applied;
  int64_t revision = 1;
  int64_t compact_revision = -1;
  uint64_t live_bytes = 0;     // logical bytes of all existing pairs
  uint64_t undo_bytes = 0;     // of all undo records ever written
  uint64_t dropped_bytes = 0;  // of those at or below the compaction revision
  Timeline timeline = {};
  bool keeps_values_apart = false;
  uint64_t db_size() const { return live_bytes + undo_bytes - dropped_bytes; }
  bool operator==(const StoreState&) const = default;
};
std::string EncodeState(const StoreState& state);
// False also for another format; `version` tells.
bool DecodeState(std::string_view bytes, StoreState* state, uint32_t* version);

}  // namespace keelson::storage
