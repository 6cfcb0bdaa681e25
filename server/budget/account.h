// Counts the memory of each connection and of all together. README.md has the rules.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "server/budget/options.h"

namespace keelson::server {

class Account;
class Budget;
using AccountPtr = std::shared_ptr<Account>;

// The kinds differ in who can free the memory.
enum class MemoryUse {
  kPartial,   // The client has to send the rest of a request.
  kQueued,    // The member has to begin a request.
  kBuilding,  // The member has to complete a response.
  kUnread,    // The client has to read.
};

// Any thread.
class MemoryCounts {
 public:
  void Replace(MemoryUse use, size_t old_bytes, size_t bytes) {
    bytes_[static_cast<size_t>(use)] += bytes - old_bytes;
  }
  size_t of(MemoryUse use) const { return bytes_[static_cast<size_t>(use)]; }
  size_t requests() const { return of(MemoryUse::kPartial) + of(MemoryUse::kQueued); }
  size_t responses() const { return of(MemoryUse::kBuilding) + of(MemoryUse::kUnread); }
  size_t all() const { return requests() + responses(); }

 private:
  std::array<std::atomic<size_t>, 4> bytes_{};
};

// The state that all accounts share. It may outlive the budget. Any thread.
struct Ledger {
  explicit Ledger(const BudgetOptions& limits) : options(limits) {}

  const BudgetOptions options;
  MemoryCounts memory;
  std::atomic<size_t> uploads = 0;
  std::atomic<uint64_t> shortages = 0;  // It keeps rising while any client waits for memory.
  std::atomic<uint64_t> evictions = 0;

  std::mutex mutex;  // It guards the rest.
  uint64_t last_id = 0;
  std::map<uint64_t, std::weak_ptr<Account>> open;
};

// What clients take turns at.
enum class Resource { kLoop, kReadLane, kJsonLane, kLog };

// One connection. Any thread, unless a comment says otherwise.
class Account {
 public:
  Account(Budget& budget, std::shared_ptr<Ledger> ledger, uint64_t id, std::string peer)
      : budget_(budget), ledger_(std::move(ledger)), id_(id), peer_(std::move(peer)) {}

  // Loop thread only, and not in a destructor, which may run after that of the budget.
  Budget& budget() const { return budget_; }
  Ledger& ledger() const { return *ledger_; }
  const BudgetOptions& options() const { return ledger_->options; }
  uint64_t id() const { return id_; }
  const std::string& peer() const { return peer_; }
  const MemoryCounts& memory() const { return memory_; }

  // A closed account waits for no memory, so that its requests end.
  void Close();
  bool closed() const { return closed_; }

  bool MayRespondLarge() const;
  bool MayRespondSmall() const {
    return memory_.of(MemoryUse::kUnread) < options().small_bytes || MayRespondLarge();
  }
  // Whether it may get a response of any size that is made in one step, such as a large value.
  bool MayRespondAtOnce() const;
  // For responses that are made in slices.
  bool MayBeginLong() const { return MayBuildUpTo(options().memory_bytes / 2); }
  bool MayGrowLong() const { return MayBuildUpTo(options().memory_bytes / 4); }
  // Whether waiting for clients to read would not help an incomplete response of this client.
  bool MayExceedShare() const;
  bool MayReceive() const;
  // Slowing the client down has not been enough.
  bool HasTooManyRequests() const;
  bool HasTooManyResponses() const;

  // Only the connection's thread writes these two.
  std::atomic<uint64_t> received_bytes = 0;
  std::atomic<uint64_t> sent_bytes = 0;

  // Loop thread only.
  std::array<uint64_t, 4> virtual_times{};  // By Resource; see FairQueue.
  uint64_t read_nanos = 0;
  size_t open_writes = 0;
  size_t watch_bytes = 0;

 private:
  friend class MemoryHold;

  bool MayBuildUpTo(size_t total) const;
  bool IsWithinShare(size_t own, size_t total) const;
  size_t TotalOf(size_t same_direction, size_t other_direction) const;

  Budget& budget_;
  const std::shared_ptr<Ledger> ledger_;
  const uint64_t id_;
  const std::string peer_;
  MemoryCounts memory_;
  std::atomic<bool> closed_ = false;
};

// Counts bytes against an account, which may be null, until it is destroyed. One thread at a time.
class MemoryHold {
 public:
  MemoryHold(AccountPtr account, MemoryUse use, size_t bytes = 0)
      : account_(std::move(account)), use_(use) {
    Set(bytes);
  }
  MemoryHold(const MemoryHold&) = delete;
  MemoryHold& operator=(const MemoryHold&) = delete;
  ~MemoryHold() { Set(0); }

  void Set(size_t bytes) {
    if (bytes != bytes_) Change(bytes);
  }
  size_t bytes() const { return bytes_; }

 private:
  void Change(size_t bytes);

  const AccountPtr account_;
  const MemoryUse use_;
  size_t bytes_ = 0;
};

// Counts a request that waits, with the state of its stream.
inline std::shared_ptr<MemoryHold> HoldRequest(const AccountPtr& account, size_t bytes) {
  constexpr size_t kOverhead = 2048;
  return std::make_shared<MemoryHold>(account, MemoryUse::kQueued, bytes + kOverhead);
}

}  // namespace keelson::server
