// The containers behind a published port, and which of them the next connection goes to.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "cluster/net/network_state.h"

namespace keelson::net {

struct Target {
  explicit Target(const TargetAddress& at) : address(at) {}

  const TargetAddress address;
  std::atomic<int> open{0};             // connections
  std::atomic<int64_t> avoid_until{0};  // after a failure, in milliseconds of the caller's clock
};

// One connection to a target: counted as long as this object lives.
class TargetUse {
 public:
  explicit TargetUse(std::shared_ptr<Target> target = nullptr) : target_(std::move(target)) {
    if (target_ != nullptr) ++target_->open;
  }
  TargetUse(TargetUse&& other) noexcept : target_(std::move(other.target_)) {}
  TargetUse& operator=(TargetUse&& other) noexcept {
    std::swap(target_, other.target_);
    return *this;
  }
  ~TargetUse() {
    if (target_ != nullptr) --target_->open;
  }

  explicit operator bool() const { return target_ != nullptr; }
  const Target& operator*() const { return *target_; }
  const Target* get() const { return target_.get(); }

  // Others are preferred for some seconds to a target that failed.
  void Failed(int64_t now_ms);
  void Answered() { target_->avoid_until = 0; }

 private:
  std::shared_ptr<Target> target_;
};

// Any thread.
class TargetList {
 public:
  // Targets that stay keep their counts. Connections to those that go are left alone.
  void Set(const std::vector<TargetAddress>& addresses);

  // The one with the fewest connections. Those that failed lately come after all others, and those
  // in `tried` never. Nothing if none is left.
  TargetUse Choose(const std::vector<const Target*>& tried, int64_t now_ms);

  // Whether `target` has left the list, and the list has another one.
  bool HasReplaced(const Target* target);
  std::vector<std::shared_ptr<Target>> All();

 private:
  std::mutex mutex_;
  std::vector<std::shared_ptr<Target>> targets_;  // guarded by mutex_
  size_t first_ = 0;                              // guarded by mutex_: takes turns among equals
};

}  // namespace keelson::net
