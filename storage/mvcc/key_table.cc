#include "storage/mvcc/key_table.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "storage/mvcc/mutants.h"

namespace keelson::storage {
namespace {

// The least size of a shard. Half of it holds the largest value that a default member accepts.
constexpr uint64_t kShardBytes = 4 << 20;

// Includes the version's share of the slots, and an eighth by which the allocator rounds up.
uint64_t CachedBytes(const Version& version) {
  return (sizeof(Version) + version.key.size() + version.record().size()) * 9 / 8 + 40;
}

}  // namespace

KeyTable::KeyTable(uint64_t max_cached_bytes, uint64_t seed)
    : seed_(seed), shards_(std::bit_floor(std::max<uint64_t>(max_cached_bytes / kShardBytes, 1))) {
  for (Shard& shard : shards_) shard.max_cached_bytes = max_cached_bytes / shards_.size();
}

uint64_t KeyTable::Hash(std::string_view key) const {
  return XXH3_64bits_withSeed(key.data(), key.size(), seed_);
}

// The first loop fetches all slots side by side, and the second all versions.
void KeyTable::Prefetch(std::span<const std::string_view> keys) {
  absl::InlinedVector<uint64_t, 64> hashes;
  for (const std::string_view key : keys) {
    Shard& shard = ShardOf(hashes.emplace_back(Hash(key)));
    const std::lock_guard lock(shard.mutex);
    __builtin_prefetch(&shard.slots[hashes.back() & (shard.slots.size() - 1)]);
  }
  for (const uint64_t hash : hashes) {
    Shard& shard = ShardOf(hash);
    const std::lock_guard lock(shard.mutex);
    const size_t mask = shard.slots.size() - 1;
    for (size_t at = hash & mask; shard.slots[at].version != nullptr; at = (at + 1) & mask) {
      if (shard.slots[at].hash != static_cast<uint32_t>(hash)) continue;
      FetchVersion(shard.slots[at].version.get(), 3);
      break;
    }
  }
}

void KeyTable::EndCache() {
  for (Shard& shard : shards_) {
    std::vector<Slot> former(16);  // It is freed after the lock.
    const std::lock_guard lock(shard.mutex);
    shard.slots.swap(former);
    shard.keys = shard.cached_bytes = shard.max_cached_bytes = 0;
    for (Slot& slot : former) {
      if (!slot.is_unflushed) continue;
      shard.slots[shard.Probe(slot.hash, {})] = std::move(slot);
      ++shard.keys;
      shard.FitSlots();
    }
  }
}

size_t KeyTable::Shard::Probe(uint32_t hash, std::string_view key) const {
  const size_t mask = slots.size() - 1;
  size_t at = hash & mask;
  while (slots[at].version != nullptr && (slots[at].hash != hash || slots[at].version->key != key))
    at = (at + 1) & mask;
  return at;
}

// Later slots move up if the hole lies on the way to them (Knuth, 6.4, algorithm R).
void KeyTable::Shard::Erase(size_t at) {
  if (!slots[at].is_unflushed) cached_bytes -= CachedBytes(*slots[at].version);
  --keys;
  const size_t mask = slots.size() - 1;
  for (size_t next = (at + 1) & mask; slots[next].version != nullptr; next = (next + 1) & mask) {
    if (((next - slots[next].hash) & mask) < ((next - at) & mask)) continue;
    slots[at] = std::move(slots[next]);
    at = next;
  }
  slots[at] = Slot();
}

void KeyTable::Shard::FitSlots() {
  const bool is_full = keys * 8 > slots.size() * 5;
  if (!is_full && (slots.size() <= 4096 || keys * 16 > slots.size())) return;
  std::vector<Slot> former(is_full ? slots.size() * 2 : slots.size() / 2);
  slots.swap(former);
  for (Slot& slot : former) {
    if (slot.version != nullptr) slots[Probe(slot.hash, {})] = std::move(slot);
  }
}

// The work is bounded, because nearly all slots may be unflushed. The hand takes the slots in
// scattered groups: in plain order, those ahead of it would crowd.
bool KeyTable::Shard::MakeRoom(uint64_t bytes) {
  constexpr size_t kGroup = 8;
  constexpr size_t kOddStride = 0x9e3779b1;
  if (bytes > max_cached_bytes / 2) return false;
  for (uint64_t steps = 64 + bytes / 16; cached_bytes + bytes > max_cached_bytes; --steps, ++hand) {
    if (steps == 0) return false;
    const size_t at = (hand / kGroup * kOddStride * kGroup + hand % kGroup) & (slots.size() - 1);
    Slot& slot = slots[at];
    if (slot.version == nullptr || (slot.is_unflushed && !kMutantEvictUnflushed)) continue;
    if (slot.is_used) {
      slot.is_used = false;
    } else {
      Erase(at);
    }
  }
  return true;
}

KeyTable::Entry::Entry(KeyTable& table, std::string_view key, uint64_t hash)
    : shard_(table.ShardOf(hash)),
      lock_(shard_.mutex),
      hash_(static_cast<uint32_t>(hash)),
      at_(shard_.Probe(hash_, key)) {}

void KeyTable::Entry::SetUnflushed(VersionPtr version, uint32_t place) {
  Slot& own = slot();
  if (own.version == nullptr) {
    ++shard_.keys;
  } else if (!own.is_unflushed) {
    shard_.cached_bytes -= CachedBytes(*own.version);
  }
  own = {std::move(version), hash_, place, true, own.is_used};
  KEELSON_CHECK(own.place == place, "fewer than 2^30 keys are unflushed");
}

void KeyTable::Entry::Cache(VersionPtr flushed) {
  const bool was_used = is_used();
  const uint64_t bytes = CachedBytes(*flushed);
  Erase();
  if (!shard_.MakeRoom(bytes)) return;
  const size_t at = shard_.Probe(hash_, flushed->key);
  shard_.slots[at] = {std::move(flushed), hash_, 0, false, was_used};
  shard_.cached_bytes += bytes;
  ++shard_.keys;
}

void KeyTable::Entry::Erase() {
  if (version() != nullptr) shard_.Erase(at_);
}

}  // namespace keelson::storage
