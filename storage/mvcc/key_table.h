// The newest version of each key that is in memory: all that are unflushed, and as many flushed
// ones as the cache may hold. Flushed versions are evicted by CLOCK (Corbato 1968).
//
// The table has shards with a lock each, so a reader seldom holds up the loop, and growing takes
// little time. Each shard uses linear probing. Abseil's tables do not serve here, because their
// order, and with it the eviction, differs from run to run. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "storage/mvcc/version.h"

namespace keelson::storage {

class KeyTable {
  struct Slot {
    VersionPtr version;  // null: the slot is free
    uint32_t hash = 0;
    uint32_t place : 30 = 0;
    bool is_unflushed : 1 = false;
    bool is_used : 1 = false;
  };

  struct alignas(64) Shard {
    // Returns the slot of `key`, or the free one in which it belongs.
    size_t Probe(uint32_t hash, std::string_view key) const;
    void Erase(size_t at);
    void FitSlots();
    bool MakeRoom(uint64_t bytes);

    std::mutex mutex;  // guards all below
    std::vector<Slot> slots = std::vector<Slot>(16);
    size_t keys = 0;
    size_t hand = 0;
    uint64_t cached_bytes = 0;
    uint64_t max_cached_bytes = 0;
  };

 public:
  // Gives access to one key, and locks its shard while it lives.
  class Entry {
   public:
    Entry(KeyTable& table, std::string_view key) : Entry(table, key, table.Hash(key)) {}
    ~Entry() { shard_.FitSlots(); }

    uint32_t hash() const { return hash_; }
    // Null if only the files can tell.
    const VersionPtr& version() const { return slot().version; }
    // The number that SetUnflushed was given, unless the version is flushed.
    std::optional<uint32_t> place() const {
      return slot().is_unflushed ? std::optional<uint32_t>(+slot().place) : std::nullopt;
    }
    bool is_used() const { return slot().is_used; }
    void SetUsed(bool is_used) { slot().is_used = is_used; }

    void SetUnflushed(VersionPtr version, uint32_t place);
    // Each of these two is the last call. Cache leaves the key out if it finds no room.
    void Cache(VersionPtr flushed);
    void Erase();

   private:
    Entry(KeyTable& table, std::string_view key, uint64_t hash);
    Slot& slot() const { return shard_.slots[at_]; }

    Shard& shard_;
    const std::lock_guard<std::mutex> lock_;
    const uint32_t hash_;
    const size_t at_;
  };

  // Clients who do not know `seed` cannot choose keys that collide.
  KeyTable(uint64_t max_cached_bytes, uint64_t seed);

  // Fetches what overwriting `keys` will read into the processor's cache.
  void Prefetch(std::span<const std::string_view> keys);
  // Frees all flushed versions, and caches none from now on.
  void EndCache();
  uint64_t Hash(std::string_view key) const;

 private:
  Shard& ShardOf(uint64_t hash) { return shards_[(hash >> 32) & (shards_.size() - 1)]; }

  const uint64_t seed_;
  std::vector<Shard> shards_;
};

}  // namespace keelson::storage
