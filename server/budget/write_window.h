// Keeps the line in front of the log short. The log is strictly ordered, so clients can take turns
// only before their writes enter it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/budget/fair_queue.h"
#include "server/seams/beside.h"

namespace keelson::server {

// Loop thread only. Each write calls TryEnter, then Wait if that has failed, and finally Leave.
class WriteWindow {
 public:
  WriteWindow(Loop& loop, uint64_t size) : loop_(loop), min_size_(size), size_(size) {}

  // Four writes fit unless it is narrow, so that the disk and the network work at once.
  uint64_t CostOf(size_t bytes, size_t operations) const {
    return std::min<uint64_t>(bytes / 2 + operations * 512, min_size_ / 4);
  }

  bool TryEnter(Account& account, uint64_t cost);
  // `entered` runs in a later turn.
  void Wait(const AccountPtr& account, uint64_t cost, FairQueue::Task entered);
  void Leave(Account& account, uint64_t cost);

 private:
  bool HasRoom() const;
  void Enter(Account& account, uint64_t cost);
  void Resize(Duration commit_time);

  Loop& loop_;
  const uint64_t min_size_;
  uint64_t size_;
  uint64_t used_ = 0;
  Instant narrow_until_;
  FairQueue queue_{Resource::kLog};
  std::optional<Instant> first_entered_;  // A cheap write has found the window empty at that time.
  bool is_posted_ = false;
  Lifetime lifetime_;
};

}  // namespace keelson::server
