// The committed records of leases that were used lately. Each put with a lease reads its record.
// Only the batch's thread uses this cache.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"

namespace keelson::storage {

class RecentLeases {
 public:
  explicit RecentLeases(size_t max_leases) : max_leases_(max_leases) {}

  // Returns null if only the database can tell. The result is valid until the next Note.
  const std::string* Find(const std::string& key) const {
    const auto found = records_.find(key);
    return found == records_.end() ? nullptr : &found->second;
  }

  // Without a `record`, the lease does not exist.
  void Note(const std::string& key, const std::optional<std::string>& record) {
    if (!record) {
      records_.erase(key);
      return;
    }
    if (records_.size() == max_leases_) records_.clear();
    records_[key] = *record;
  }

 private:
  const size_t max_leases_;
  absl::flat_hash_map<std::string, std::string> records_;
};

}  // namespace keelson::storage
