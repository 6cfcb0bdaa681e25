// etcd has no mode in which its leases stand still, and a lease that expired there would make a
// revision that the source lacks. So a thread renews all leases of the target while it follows.
//
// Two leases without keys decide which command writes to the target: one is the lock, and a switch
// requests the lock with the other.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

inline constexpr int64_t kLockLease = 0x7ffe'4c00'0000'0001;
inline constexpr int64_t kRequestLease = kLockLease + 1;

class EtcdKeeper {
 public:
  // REQUIRES: the link and the clock of `target` are thread-safe.
  EtcdKeeper(Side& target, bool is_of_switch);
  ~EtcdKeeper();
  EtcdKeeper(const EtcdKeeper&) = delete;
  EtcdKeeper& operator=(const EtcdKeeper&) = delete;

  // The source has just shown that it is the primary. Renewals go on for a minute after that,
  // and not for ever: the target may have been promoted meanwhile.
  void Confirm();
  // Takes the lock, unless this command has it. Aborted: another command holds or requests it.
  absl::Status Lock();
  // Aborted: this command must stop writing, and call Unlock.
  absl::Status CheckLocked();
  void Unlock();
  // Renews each lease now. Unavailable: one of them has just ended.
  absl::Status RenewAll();

 private:
  void Round(Side& side);
  bool HasLock() const;  // REQUIRES: the mutex.

  Side& target_;
  const bool is_of_switch_;
  absl::flat_hash_map<int64_t, absl::Duration> due_;  // of the thread alone
  std::mutex mutex_;                                  // guards what follows
  std::condition_variable changed_;
  bool is_ending_ = false;
  bool is_requested_ = false;
  absl::Duration renews_until_ = -absl::InfiniteDuration();
  absl::Duration locked_until_ = -absl::InfiniteDuration();
  std::thread thread_;
};

}  // namespace keelson::kvctl::follow
