// Shares a member's memory and time between its clients, over all protocols. See README.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "server/budget/account.h"
#include "server/budget/fair_queue.h"
#include "server/budget/memory_waits.h"
#include "server/budget/traffic.h"
#include "server/budget/write_window.h"
#include "server/seams/beside.h"

namespace keelson::server {

// Loop thread only, except for Open. Its waiting tasks use the node, so it is destroyed first.
class Budget {
 public:
  using Task = std::function<void()>;
  // Responds, or begins a LongRead. If that needs more than `max_bytes`, it keeps nothing and
  // returns false, and is called again later.
  using ReadAttempt = std::function<bool(size_t max_bytes)>;
  static constexpr size_t kAnySize = SIZE_MAX;
  static constexpr size_t kOneStep = SIZE_MAX - 1;  // Any size, but no LongRead.

  Budget(Loop& loop, Runner& runner, const BudgetOptions& options);

  // Any thread.
  AccountPtr Open(std::string peer);

  // Whether the client may read on the loop now. The read must then be charged.
  bool MayReadNow(const Account& account);
  // Runs `task` in a later turn, once the client may read. It must charge its reads.
  void WhenMayRead(const AccountPtr& account, Task task);
  // The same, until `attempt` succeeds.
  void ReadLater(const AccountPtr& account, size_t request_bytes, ReadAttempt attempt);
  void ChargeRead(Account& account, uint64_t nanos) {
    turn_nanos_ += nanos;
    account.read_nanos += nanos;
    reads_.Charge(account, nanos);
  }

  // As Runner::Run, in the client's turn. REQUIRES: the lane is kRead or kJson.
  void RunOnLane(Runner::Lane name, const AccountPtr& account, Task work, Task done);

  MemoryWaits& memory_waits() { return memory_waits_; }
  WriteWindow& writes() { return writes_; }
  Traffic& traffic() { return traffic_; }
  const Ledger& ledger() const { return *ledger_; }
  Loop& loop() const { return loop_; }

 private:
  struct Lane {
    FairQueue queue;
    size_t free_slots;
  };

  void ServeReadsSoon();
  void Attempt(const AccountPtr& account, const std::shared_ptr<ReadAttempt>& attempt);
  static void Fill(Lane& lane);

  Loop& loop_;
  Runner& runner_;
  const std::shared_ptr<Ledger> ledger_;
  FairQueue reads_{Resource::kLoop};
  Instant turn_;
  uint64_t turn_nanos_ = 0;
  const Account* reading_ = nullptr;  // The client whose task from `reads_` is running.
  bool is_posted_ = false;
  Lane read_lane_;
  Lane json_lane_;
  MemoryWaits memory_waits_;
  WriteWindow writes_;
  Traffic traffic_;
  Lifetime lifetime_;
};

// The remaining declarations accept a null account, which has no limits.

inline bool MayReadNow(const AccountPtr& account) {
  return account == nullptr || account->budget().MayReadNow(*account);
}

// The size of the largest response that the client may get now.
inline size_t MaxResponseBytes(const AccountPtr& account) {
  if (account == nullptr || account->MayBeginLong()) return Budget::kAnySize;
  return account->MayRespondAtOnce() ? Budget::kOneStep : account->options().small_bytes;
}

// Charges the time until its destruction as a read on the loop. The account outlives it.
class ReadTimer {
 public:
  explicit ReadTimer(const AccountPtr& account) : account_(account.get()), began_(Micros()) {}
  ReadTimer(const ReadTimer&) = delete;
  ReadTimer& operator=(const ReadTimer&) = delete;
  ~ReadTimer() {
    if (account_ != nullptr) account_->budget().ChargeRead(*account_, (Micros() - began_) * 1000);
  }

 private:
  uint64_t Micros() const {
    return account_ != nullptr ? account_->budget().loop().LiveMicros() : 0;
  }

  Account* const account_;
  const uint64_t began_;
};

// Returns null unless an operator is measuring the traffic now.
inline Traffic* MeasuredTraffic(const AccountPtr& account) {
  if (account == nullptr || !account->budget().traffic().is_measured()) return nullptr;
  return &account->budget().traffic();
}

}  // namespace keelson::server
