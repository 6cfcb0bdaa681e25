// A Bloom filter of the keys that the active or the frozen generation has changed, without those
// that were only created. It spares a range the lookup of nearly all other keys, and takes no lock.
// The threads are those of WriteBuffer.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace keelson::storage {

class ChangedKeys {
 public:
  void Add(uint32_t hash) {
    std::atomic<uint64_t>& word = words_[hash % kWords][active_];
    word.store(word.load(std::memory_order_relaxed) | BitsOf(hash), std::memory_order_release);
    if (!has_keys_[active_].load(std::memory_order_relaxed)) has_keys_[active_] = true;
  }
  void Freeze() { active_ = 1 - active_; }
  void ForgetFrozen() {
    if (!has_keys_[1 - active_].exchange(false)) return;
    for (auto& pair : words_) pair[1 - active_].store(0, std::memory_order_release);
  }
  bool empty() const { return !has_keys_[0] && !has_keys_[1]; }
  bool MayHave(uint32_t hash) const {
    const auto& pair = words_[hash % kWords];
    return ((pair[0].load() | pair[1].load()) & BitsOf(hash)) == BitsOf(hash);
  }

 private:
  static constexpr size_t kWords = 8192;
  static uint64_t BitsOf(uint32_t hash) {
    return uint64_t{1} << (hash >> 26) | uint64_t{1} << (hash >> 20 & 63);
  }

  std::vector<std::array<std::atomic<uint64_t>, 2>> words_{kWords};
  std::array<std::atomic<bool>, 2> has_keys_{};
  size_t active_ = 0;
};

}  // namespace keelson::storage
