// Remembers for some keys the oldest version that anything can still read. A key that is often
// overwritten leaves many dead values, and one lookup in the files then decides on all of them. An
// entry stays true, because the bound only grows. Any thread.
#pragma once

#include <cstddef>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "base/view.h"
#include "storage/mvcc/types.h"

namespace keelson::storage {

class OldestNeeded {
 public:
  void Note(std::string_view key, Revision oldest) {
    const std::lock_guard lock(mutex_);
    if (bytes_ > kMaxBytes) {
      oldest_.clear();
      bytes_ = 0;
    }
    if (oldest_.insert_or_assign(ToAbsl(key), oldest).second) bytes_ += key.size() + kEntryBytes;
  }

  bool IsKnownToBeAfter(std::string_view key, Revision written) const {
    const std::lock_guard lock(mutex_);
    const auto found = oldest_.find(ToAbsl(key));
    return found != oldest_.end() && found->second > written;
  }

 private:
  static constexpr size_t kMaxBytes = 4 << 20;
  static constexpr size_t kEntryBytes = 100;

  mutable std::mutex mutex_;  // guards all below
  absl::flat_hash_map<std::string, Revision> oldest_;
  size_t bytes_ = 0;
};

}  // namespace keelson::storage
