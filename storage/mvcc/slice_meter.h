// Tells a cursor when its slice is used up.
#pragma once

#include <cstdint>
#include <functional>

#include "storage/mvcc/mvcc_store.h"

namespace keelson::storage {

class SliceMeter {
 public:
  // Both must outlive the meter.
  SliceMeter(const SliceBudget& budget, const MvccOptions& options)
      : budget_(budget),
        now_(options.now_micros),
        timed_keys_(options.timed_slice_keys),
        deadline_(Timed() ? now_() + budget.max_micros : 0) {}

  // Notes one record of that many bytes.
  void Spend(uint64_t bytes) {
    ++keys_;
    bytes_ += bytes;
  }

  // At least one record is always allowed.
  bool UsedUp() const {
    if (keys_ == 0) return false;
    if (budget_.max_keys != 0 && keys_ >= budget_.max_keys) return true;
    if (budget_.max_bytes != 0 && bytes_ >= budget_.max_bytes) return true;
    if (Timed() && keys_ >= timed_keys_) return true;
    return Timed() && keys_ % kKeysPerClockRead == 0 && now_() >= deadline_;
  }

 private:
  static constexpr uint64_t kKeysPerClockRead = 16;
  bool Timed() const { return budget_.max_micros != 0 && now_; }

  const SliceBudget& budget_;
  const std::function<uint64_t()>& now_;
  const uint64_t timed_keys_;
  const uint64_t deadline_;
  uint64_t keys_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace keelson::storage
