// The newest versions of keys that were read or written lately, so that a hot key needs no read
// from RocksDB. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/node_hash_map.h"
#include "base/view.h"
#include "storage/mvcc/version.h"

namespace keelson::storage {

// Forgets in the order of arrival, but spares once who was used since (CLOCK, Corbato 1968).
class RecentVersions {
 public:
  struct Slot {
    VersionPtr version;
    uint64_t bytes = 0;
    uint32_t held_at = 0;  // a hint for HeldVersions::Hold
    bool used = false;
  };

  // Small pairs reach this limit long before `max_bytes`, so a store of them needs little memory.
  static constexpr size_t kMaxKeys = 16384;

  explicit RecentVersions(uint64_t max_bytes) : max_bytes_(max_bytes) {}

  // Null where nothing is known; the database then tells. Valid until Forget.
  Slot* Find(std::string_view key) {
    const auto it = slots_.find(ToAbsl(key));
    if (it == slots_.end() || it->second.version == nullptr) return nullptr;
    it->second.used = true;
    return &it->second;
  }

  // Fetches what overwriting `keys` will read into the processor's cache.
  void Prefetch(std::span<const std::string_view> keys) const;

  // `version` was committed as the newest of `key`. `slot` is what Find gave, or null.
  void Note(std::string_view key, VersionPtr version, Slot* slot = nullptr);
  // Forgets what is too much. After the Notes of a commit.
  void Forget();
  void Clear() {
    clock_.clear();
    slots_.clear();
    bytes_ = 0;
  }

  uint64_t bytes() const { return bytes_; }

 private:
  using Slots = absl::node_hash_map<std::string, Slot>;

  static constexpr uint64_t kOverheadBytes = 320;

  const uint64_t max_bytes_;
  uint64_t bytes_ = 0;                    // of all slots
  std::deque<Slots::value_type*> clock_;  // each slot once
  Slots slots_;
};

}  // namespace keelson::storage
