// Frees the room of dead large values. A sweep looks at the sample of each file of values, in steps
// of bounded work, because flushes and snapshots wait for the store's lane meanwhile.
//
// The loop asks for sweeps and reports the disk's room. One job at a time runs the steps.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "storage/mvcc/rocks_db.h"

namespace keelson::storage {

class ValueCollector {
 public:
  explicit ValueCollector(std::shared_ptr<RocksDb> db)
      : db_(std::move(db)), free_bytes_(db_->options().compactions_paused ? 0 : UINT64_MAX) {}

  // The sweep begins after the one that is under way.
  void WantSweep() { is_wanted_ = true; }
  // See MvccStore::SetDiskRoom.
  void SetRoom(uint64_t free_bytes, uint64_t store_bytes, bool is_full);
  bool has_work() const { return is_wanted_ || is_sweeping_; }

  absl::Status Step();

 private:
  class Rewriter;

  const std::shared_ptr<RocksDb> db_;
  std::atomic<bool> is_wanted_{false};
  std::atomic<bool> is_sweeping_{false};
  std::atomic<int> min_dead_percent_{50};
  std::atomic<uint64_t> free_bytes_;
  std::atomic<uint64_t> lacking_bytes_{UINT64_MAX};  // the least room that a rewrite has lacked
  std::string next_;  // The sweep goes on with the file that begins here.
};

}  // namespace keelson::storage
