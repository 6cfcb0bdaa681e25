#include "storage/mvcc/codec.h"

#include <algorithm>
#include <array>

#include "base/bytes.h"
#include "base/check.h"

namespace keelson::storage {
namespace {

constexpr uint8_t kDeleted = Version::kDeleted;
constexpr uint8_t kApart = Version::kApart;
constexpr uint8_t kVersionFlags = kDeleted | kApart;  // in latest and undo
constexpr uint8_t kHasPrevious = 2;                   // undo only
constexpr uint8_t kChangeDeleted = 4;
constexpr uint8_t kStamped = 8;
constexpr uint8_t kKnownFlags = kVersionFlags | kHasPrevious | kChangeDeleted | kStamped;
constexpr uint64_t kMaxJumps = 64;  // one per bit of a chain's length

void AppendSigned(int64_t value, std::string* out) {
  AppendVarint(static_cast<uint64_t>(value), out);
}

bool TakeSigned(std::string_view* bytes, int64_t* value) {
  uint64_t raw = 0;
  if (!TakeVarint(bytes, &raw)) return false;
  *value = static_cast<int64_t>(raw);
  return true;
}

bool TakeRevision(std::string_view* bytes, Revision* revision) {
  return TakeSigned(bytes, &revision->main) && TakeSigned(bytes, &revision->sub) &&
         revision->main > 0 && revision->sub >= 0 && revision->sub <= UINT32_MAX;
}

bool TakeByte(std::string_view* bytes, uint8_t* value) {
  if (bytes->empty()) return false;
  *value = static_cast<uint8_t>(bytes->front());
  bytes->remove_prefix(1);
  return true;
}

constexpr size_t kNumbersOfJump = 5;

// Returns `count` varints without decoding them. REQUIRES: `bytes` begins with so many.
std::string_view TakeNumbers(std::string_view* bytes, size_t count) {
  size_t size = 0;
  while (count > 0) count -= static_cast<uint8_t>((*bytes)[size++]) < 0x80 ? 1 : 0;
  const std::string_view taken = bytes->substr(0, size);
  bytes->remove_prefix(size);
  return taken;
}

// Collects the numbers of a record on the stack, which is faster than appending each to a string.
class Numbers {
 public:
  void Add(uint64_t value) {
    char* at = end_;
    for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
    *at++ = static_cast<char>(value);
    end_ = at;
  }
  void Add(Revision revision) {
    Add(revision.main);
    Add(revision.sub);
  }
  // All of a version's body but the value. `pair` is null for a tombstone.
  void AddBody(Revision mod, const Jumps& jumps, const KeyValueRef* pair) {
    KEELSON_CHECK(jumps.size() <= kMaxJumps, "jumps are logarithmic in the chain's length");
    Add(mod);
    Add(jumps.size());
    for (const Jump& jump : jumps) {
      Add(jump.stored_at);
      Add(jump.mod);
      Add(jump.depth);
    }
    if (pair == nullptr) return;
    for (const int64_t number : {pair->create_revision, pair->version, pair->lease}) Add(number);
  }
  std::string_view bytes() const { return {bytes_.data(), end_}; }

 private:
  std::array<char, 10 * (9 + kNumbersOfJump * kMaxJumps)> bytes_;
  char* end_ = bytes_.data();
};

// The record is `front` and `back`, and ends with the value of `pair`.
VersionPtr Allocate(const KeyValueRef& pair, int64_t sub, std::string_view front,
                    std::string_view back) {
  KEELSON_CHECK(sub <= UINT32_MAX, "a revision has at most 2^32 changes");
  void* const memory =
      ::operator new(sizeof(Version) + pair.key.size() + front.size() + back.size());
  auto* const version = new (memory) Version;
  char* const key = static_cast<char*>(memory) + sizeof(Version);
  char* end = key;
  for (const std::string_view part : {pair.key, front, back}) end += part.copy(end, part.size());
  static_cast<KeyValueRef&>(*version) = pair;
  version->key = {key, pair.key.size()};
  version->value = {end - pair.value.size(), end};
  version->sub = static_cast<uint32_t>(sub);
  return VersionPtr(version);
}

VersionPtr Encode(const KeyValueRef& pair, int64_t sub, uint8_t flags,
                  const ChainPosition& position) {
  Numbers numbers;
  numbers.Add(flags);
  numbers.Add(position.depth);
  numbers.AddBody({pair.mod_revision, sub}, position.jumps, flags == kDeleted ? nullptr : &pair);
  if (flags == kApart) numbers.Add(pair.value.size());
  return Allocate(pair, sub, numbers.bytes(), pair.value);
}

bool TakeJumps(std::string_view* bytes, size_t max_jumps, Jumps* jumps) {
  uint64_t count = 0;
  if (!TakeVarint(bytes, &count) || count > kMaxJumps) return false;
  jumps->resize(std::min<uint64_t>(count, max_jumps));
  for (Jump& jump : *jumps) {
    if (!TakeRevision(bytes, &jump.stored_at) || !TakeRevision(bytes, &jump.mod) ||
        !TakeVarint(bytes, &jump.depth)) {
      return false;
    }
  }
  return true;
}

// What follows the jumps of a version that is no tombstone.
bool TakePair(std::string_view bytes, uint8_t flags, KeyValueRef* pair) {
  if (!TakeSigned(&bytes, &pair->create_revision) || !TakeSigned(&bytes, &pair->version) ||
      !TakeSigned(&bytes, &pair->lease)) {
    return false;
  }
  uint64_t size = bytes.size();
  if (flags != 0 && (flags != kApart || !TakeVarint(&bytes, &size) || size == 0)) return false;
  pair->value = bytes;
  return bytes.empty() || bytes.size() == size;
}

// `front` has the flags and the depth of the record.
VersionPtr DecodeBody(std::string_view key, std::string_view front, std::string_view body) {
  std::string_view rest = body;
  Revision mod;
  Jumps jumps;
  if (!TakeRevision(&rest, &mod) || !TakeJumps(&rest, kMaxJumps, &jumps)) return nullptr;
  KeyValueRef pair;
  pair.key = key;
  pair.mod_revision = mod.main;
  if (front[0] == kDeleted ? !rest.empty() : !TakePair(rest, front[0], &pair)) return nullptr;
  return Allocate(pair, mod.sub, front, body);
}

}  // namespace

void AppendUndoKey(Revision revision, std::string* out) {
  KEELSON_CHECK(revision.main >= 0 && revision.sub >= 0, "revisions are not negative");
  KEELSON_CHECK(revision.sub <= UINT32_MAX, "a revision has at most 2^32 changes");
  AppendBig(static_cast<uint64_t>(revision.main), out);
  AppendBig(static_cast<uint32_t>(revision.sub), out);
}

std::string UndoKey(Revision revision) {
  std::string key;
  key.reserve(kUndoKeyBytes);
  AppendUndoKey(revision, &key);
  return key;
}

bool DecodeUndoKey(std::string_view bytes, Revision* revision) {
  if (bytes.size() != kUndoKeyBytes) return false;
  revision->main = static_cast<int64_t>(GetBig<uint64_t>(bytes.data()));
  revision->sub = GetBig<uint32_t>(bytes.data() + 8);
  return revision->main >= 0;
}

std::string ValueKey(Revision written, std::string_view key) {
  std::string bytes;
  bytes.reserve(1 + kUndoKeyBytes + key.size());
  bytes.push_back('\xff');
  AppendUndoKey(written, &bytes);
  bytes.append(key);
  return bytes;
}

bool DecodeValueKey(std::string_view bytes, Revision* written, std::string_view* key) {
  if (!IsValueKey(bytes) || !DecodeUndoKey(bytes.substr(1, kUndoKeyBytes), written)) return false;
  *key = bytes.substr(1 + kUndoKeyBytes);
  return true;
}

std::string LeaseRecordKey(int64_t id) {
  std::string key;
  AppendBig(static_cast<uint64_t>(id), &key);
  return key;
}

bool DecodeLeaseRecordKey(std::string_view bytes, int64_t* id) {
  if (bytes.size() != 8) return false;
  *id = static_cast<int64_t>(GetBig<uint64_t>(bytes.data()));
  return true;
}

std::string LeaseAttachmentKey(int64_t id, std::string_view key) {
  std::string result = LeaseRecordKey(id);
  result.append(key);
  return result;
}

VersionPtr MakeVersion(const KeyValueRef& pair, int64_t sub, const ChainPosition& position,
                       bool is_apart) {
  KEELSON_CHECK(!is_apart || !pair.value.empty(), "a value that is apart is not empty");
  return Encode(pair, sub, is_apart ? kApart : 0, position);
}

VersionPtr MakeTombstone(std::string_view key, Revision mod, const ChainPosition& position) {
  KeyValueRef pair;
  pair.key = key;
  pair.mod_revision = mod.main;
  return Encode(pair, mod.sub, kDeleted, position);
}

VersionPtr DecodeVersion(std::string_view bytes, std::string_view key) {
  std::string_view body = bytes;
  uint8_t flags = 0;
  uint64_t depth = 0;
  if (!TakeByte(&body, &flags) || (flags & ~kVersionFlags) != 0) return nullptr;
  if (!TakeVarint(&body, &depth) || depth == 0) return nullptr;
  return DecodeBody(key, bytes.substr(0, bytes.size() - body.size()), body);
}

VersionPtr AddValue(const Version& version, std::string_view value) {
  KeyValueRef pair = version;
  pair.value = value;
  VersionPtr whole = Allocate(pair, version.sub, version.record(), value);
  return !value.empty() && DecodePair(whole->record(), whole->key, &pair) ? whole : nullptr;
}

uint64_t ValueBytes(const Version& version) {
  if (!version.lacks_value()) return version.value.size();
  // The record ends with the size, and the varint before it with a byte below 0x80.
  auto byte = version.record().rbegin();
  uint64_t size = static_cast<uint8_t>(*byte);
  while (static_cast<uint8_t>(*++byte) >= 0x80) size = size << 7 | (*byte & 0x7f);
  return size;
}

void ReadPosition(const Version& version, size_t max_jumps, ChainPosition* position) {
  std::string_view bytes = version.record().substr(1);
  Revision mod;
  const bool is_sound = TakeVarint(&bytes, &position->depth) && TakeRevision(&bytes, &mod) &&
                        TakeJumps(&bytes, max_jumps, &position->jumps);
  KEELSON_CHECK(is_sound, "a version is checked when it is made");
}

bool DecodePair(std::string_view bytes, std::string_view key, KeyValueRef* pair) {
  uint8_t flags = 0;
  uint64_t depth = 0;
  Revision mod;
  Jumps jumps;
  if (!TakeByte(&bytes, &flags)) return false;
  if (!TakeVarint(&bytes, &depth) || depth == 0) return false;
  if (!TakeRevision(&bytes, &mod) || !TakeJumps(&bytes, kMaxJumps, &jumps)) return false;
  pair->key = key;
  pair->mod_revision = mod.main;
  return TakePair(bytes, flags, pair);
}

bool DecodeVersionHead(std::string_view bytes, VersionHead* head) {
  uint8_t flags = 0;
  uint64_t depth = 0;
  if (!TakeByte(&bytes, &flags) || (flags & ~kVersionFlags) != 0) return false;
  head->deleted = (flags & kDeleted) != 0;
  head->is_apart = (flags & kApart) != 0;
  return TakeVarint(&bytes, &depth) && TakeRevision(&bytes, &head->mod);
}

bool IsDeletedBy(std::string_view bytes, int64_t revision) {
  VersionHead head;
  return bytes.starts_with(static_cast<char>(kDeleted)) && DecodeVersionHead(bytes, &head) &&
         head.mod.main <= revision;
}

void EncodeUndo(const UndoHead& head, const Version* previous, std::string* out) {
  uint8_t flags = head.change_deleted ? kChangeDeleted : 0;
  if (head.time_ms != 0) flags |= kStamped;
  if (previous != nullptr) flags |= kHasPrevious | previous->record().front();
  out->push_back(static_cast<char>(flags));
  AppendVarint(head.bytes_before, out);
  AppendVarint(head.key.size(), out);
  out->append(head.key);
  if (head.time_ms != 0) {
    AppendSigned(head.time_ms, out);
    AppendVarint(head.author.size(), out);
    out->append(head.author);
  }
  if (previous == nullptr) return;
  // The body is copied from the record, without the jumps after the first.
  std::string_view rest = previous->stored_record().substr(1);
  TakeNumbers(&rest, 1);
  out->append(TakeNumbers(&rest, 2));
  const size_t jumps = static_cast<uint8_t>(TakeNumbers(&rest, 1).front()) & 0x7f;
  out->push_back(jumps > 0 ? 1 : 0);
  if (jumps > 0) {
    out->append(TakeNumbers(&rest, kNumbersOfJump));
    TakeNumbers(&rest, kNumbersOfJump * (jumps - 1));
  }
  out->append(rest);
}

namespace {

bool TakeUndoHead(std::string_view* bytes, UndoHead* head, uint8_t* flags) {
  uint64_t key_size = 0;
  if (!TakeByte(bytes, flags) || (*flags & ~kKnownFlags) != 0) return false;
  if (!TakeVarint(bytes, &head->bytes_before) || !TakeVarint(bytes, &key_size)) return false;
  if (key_size > bytes->size()) return false;
  head->key = bytes->substr(0, key_size);
  bytes->remove_prefix(key_size);
  head->change_deleted = (*flags & kChangeDeleted) != 0;
  head->previous_live = (*flags & (kHasPrevious | kDeleted)) == kHasPrevious;
  head->time_ms = 0;
  head->author = {};
  if ((*flags & kStamped) == 0) return true;
  uint64_t author_size = 0;
  if (!TakeSigned(bytes, &head->time_ms) || !TakeVarint(bytes, &author_size)) return false;
  if (author_size > bytes->size()) return false;
  head->author = bytes->substr(0, author_size);
  bytes->remove_prefix(author_size);
  return true;
}

}  // namespace

bool DecodeUndoHead(std::string_view bytes, UndoHead* head) {
  uint8_t flags = 0;
  return TakeUndoHead(&bytes, head, &flags);
}

bool DecodeUndo(std::string_view bytes, UndoHead* head, VersionPtr* previous) {
  uint8_t flags = 0;
  if (!TakeUndoHead(&bytes, head, &flags)) return false;
  *previous = nullptr;
  if ((flags & kHasPrevious) == 0) return bytes.empty();
  const char flags_and_depth[] = {static_cast<char>(flags & kVersionFlags), 1};
  *previous = DecodeBody(head->key, {flags_and_depth, 2}, bytes);
  return *previous != nullptr;
}

bool EncodeUndoWithoutPrevious(std::string_view undo, int64_t main, std::string* out) {
  std::string_view body = undo;
  UndoHead head;
  uint8_t flags = 0;
  Revision mod;
  if (!TakeUndoHead(&body, &head, &flags) || (flags & kHasPrevious) == 0) return false;
  if (!TakeRevision(&body, &mod) || mod.main >= main) return false;
  EncodeUndo(head, nullptr, out);
  return true;
}

std::string EncodeState(const StoreState& state) {
  std::string out;
  const Timeline& timeline = state.timeline;
  uint32_t format = timeline.time_ms == 0 ? kFirstFormatVersion : kTimelineFormatVersion;
  if (state.keeps_values_apart) format = kFormatVersion;
  AppendVarint(format, &out);
  AppendVarint(state.applied.term.value(), &out);
  AppendVarint(state.applied.index.value(), &out);
  AppendSigned(state.revision, &out);
  AppendSigned(state.compact_revision, &out);
  AppendVarint(state.live_bytes, &out);
  AppendVarint(state.undo_bytes, &out);
  AppendVarint(state.dropped_bytes, &out);
  if (format == kFirstFormatVersion) return out;
  AppendSigned(timeline.time_ms, &out);
  AppendSigned(timeline.held_from, &out);
  AppendSigned(timeline.first_revision, &out);
  AppendSigned(timeline.first_ms, &out);
  return out;
}

bool DecodeState(std::string_view bytes, StoreState* state, uint32_t* version) {
  uint64_t format = 0, term = 0, index = 0;
  if (!TakeVarint(&bytes, &format)) return false;
  *version = static_cast<uint32_t>(format);
  if (format < kFirstFormatVersion || format > kFormatVersion) return false;
  state->keeps_values_apart = format > kTimelineFormatVersion;
  Timeline& timeline = state->timeline = {};
  const auto take_timeline = [&] {
    return format == kFirstFormatVersion ||
           (TakeSigned(&bytes, &timeline.time_ms) && TakeSigned(&bytes, &timeline.held_from) &&
            TakeSigned(&bytes, &timeline.first_revision) && TakeSigned(&bytes, &timeline.first_ms));
  };
  if (!TakeVarint(&bytes, &term) || !TakeVarint(&bytes, &index)) return false;
  state->applied = {raft::Term(term), raft::Index(index)};
  return TakeSigned(&bytes, &state->revision) && TakeSigned(&bytes, &state->compact_revision) &&
         TakeVarint(&bytes, &state->live_bytes) && TakeVarint(&bytes, &state->undo_bytes) &&
         TakeVarint(&bytes, &state->dropped_bytes) && take_timeline() && bytes.empty() &&
         state->revision >= 1 && state->compact_revision <= state->revision &&
         state->dropped_bytes <= state->undo_bytes;
}

}  // namespace keelson::storage
